/** The real routes and a real store, in which a test causes trouble. Only the status of the objects is scripted. */
import type { AttentionJson } from "../../../../../src/client/json-types.ts";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { Gateway, type Client } from "../../../../support/gateway/permissions.ts";
import { answerStatus } from "../../../../support/gateway/status.ts";

export class Site extends Gateway {
  readonly down = new Set<string>();

  constructor() {
    super();
    this.store.driver.semantics = SEMANTICS;
    answerStatus(this, this.down);
  }

  /** Lets a job fail this many attempts. */
  async fail(queue: string, attempts: number): Promise<void> {
    for (let left = attempts; left > 0; left -= 1) {
      const { jobs } = (await this.root.must(`POST /queues/${queue}/claims`, {})) as {
        jobs: { id: string; token: number }[];
      };
      const failed = jobs.map(({ id, token }) => ({ id, token, failed: { message: "boom" } }));
      await this.root.must("POST /attempts", { attempts: failed });
    }
  }

  async addDead(queue: string): Promise<void> {
    await this.root.must(`PUT /queues/${queue}`, { attempts: 1 });
    await this.root.must(`POST /queues/${queue}/jobs`, { data: 1 });
    await this.fail(queue, 1);
  }

  /** Makes one item of each kind whose name begins with `owner`. */
  async trouble(owner: string): Promise<void> {
    const { root } = this;
    await this.addDead(`${owner}-dead`);
    await root.must(`POST /queues/${owner}-paused/pause`);
    for (const queue of ["paused", "idle"]) await root.must(`POST /queues/${owner}-${queue}/jobs`, { data: 1 });
    await root.must(`PUT /queues/${owner}-step`, { attempts: 1 });
    await root.must(`PUT /workflows/${owner}-flow`, { steps: { only: { queue: `${owner}-step` } } });
    await root.must(`POST /workflows/${owner}-flow/runs`, {});
    await this.fail(`${owner}-step`, 1);
    const checks = [{ kind: "plain", status: "critical" }];
    await root.must(`PUT /services/${owner}-web/${owner}`, { address: "192.0.2.1", port: 80, ttl: 600, checks });
  }
}

export const attentionOf = async (client: Client, query = ""): Promise<AttentionJson> =>
  (await client.must(`GET /attention${query}`)) as unknown as AttentionJson;
export const namesOf = ({ items }: AttentionJson): readonly string[] =>
  items.map(({ kind, name }) => `${kind} ${name}`);
