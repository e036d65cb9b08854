/** The code that the model of the log runs. */
import type { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import type { admit } from "../../../../src/paxos/identity.ts";
import type { MakeBarriers, MakeLog } from "./machine.ts";

/** The code under test. A mutant replaces one part. */
export interface Roles {
  readonly admit: typeof admit;
  readonly stepAcceptor: typeof stepAcceptor;
  readonly makeLog: MakeLog;
  readonly makeBarriers: MakeBarriers;
  /** B2: the durable round that a restarted replica begins from, and the incarnation it takes. */
  readonly restart: (round: number, starts: number) => { readonly round: number; readonly incarnation: string };
}
