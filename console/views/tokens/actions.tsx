/** The buttons that rotate and revoke an API token. Their routes take no idempotency key, so a retry is a new request. */
import type { VNode } from "preact";
import type { SynodError } from "../../../src/client/error.ts";
import type { TokenJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import type { Wording } from "../../parts/problem.tsx";
import { useTokenId } from "../../state/access.ts";
import { go, linkTo } from "../../state/address.ts";
import { jsonBody } from "../../state/api.ts";
import { timeText } from "../../state/format.ts";
import { path } from "../../state/names.ts";
import { useJson } from "../../state/resource.ts";
import type { Secret } from "../../state/secrets.ts";
import { session, settings } from "../../state/settings.ts";
import { replaceSecret } from "../../state/sign-in.ts";
import type { Check } from "../../state/writes.ts";

interface Props {
  readonly token: TokenJson;
}

/** Requests use the id, because a later token may get the same name. */
const pathOf = ({ id }: TokenJson): string => path`/tokens/${id}`;

const wasRotated = (seen: TokenJson, now: TokenJson): boolean =>
  seen.secrets.at(-1)?.created !== now.secrets.at(-1)?.created;

/** Follows the stored token, because a rotation whose response is lost adds a secret while the dialog is open. */
function RotationFields({ token }: Props): VNode {
  const { data: { secrets } = token } = useJson<TokenJson>(pathOf(token));
  const [, newer] = secrets;
  return (
    <>
      <label>
        The present secret stops working
        {/* No choice is preselected, because only the operator knows whether the secret has leaked. */}
        <select name="overlap" required>
          <option value="">Choose…</option>
          <option value="0">now, as it must after a leak</option>
          <option value="3600">in an hour</option>
          <option value="86400">in a day</option>
        </select>
      </label>
      {newer !== undefined && (
        <>
          <p>
            The token has two secrets, and the choice "now" ends both. The newer one is from{" "}
            {timeText(newer.created, settings.value.zone)}.
          </p>
          <label class="check">
            <input key={newer.created} name="replace" type="checkbox" />
            Replace the newer of the two secrets, because it was lost
          </label>
        </>
      )}
    </>
  );
}

const rotationWording = ({ code }: SynodError): Wording | undefined =>
  code === "rotation-conflict"
    ? { title: "A third secret is not allowed", message: 'Tick "Replace the newer" if that secret was lost' }
    : undefined;

/** A secret that a rotation has replaced cannot rotate its token again (SPEC Z16). */
const adviceAfterLoss = {
  own: 'If it was applied, the new secret is lost, and yours cannot rotate the token again. Then sign in with the root token, or another that may manage this one. Rotate it there, and tick "Replace the newer" if that is offered.',
  other: 'If it was applied, the new secret is lost. Rotate again, and tick "Replace the newer" if that is offered.',
};

/** These refusals name the way on themselves. */
const explainedCodes: readonly string[] = ["rotation-conflict", "forbidden"];

export function RotateToken({ token }: Props): VNode {
  const isOwn = useTokenId() === token.id;
  // The page has no secret if a proxy adds it.
  const ownSecret = isOwn ? session.value.token : null;

  async function findChange({ get, mayBeOwn }: Check): Promise<string | null> {
    if (mayBeOwn) return null;
    const now = await get<TokenJson>(pathOf(token));
    return wasRotated(token, now) ? "someone else has rotated the token, and may already use its new secret" : null;
  }

  return (
    <Action
      label="Rotate"
      subject={token.name}
      request={{ method: "POST", path: `${pathOf(token)}/rotate`, isUnkeyed: true }}
      question={`Create a new secret for ${token.name}? The expiry stays.${ownSecret === null ? "" : " You are signed in with this token, and the console continues with the new secret."}`}
      form={{
        fields: <RotationFields token={token} />,
        bodyOf: (field) => jsonBody({ overlap: Number(field("overlap")), replace: field("replace") !== "" }),
      }}
      findChange={findChange}
      done="The token has a new secret"
      returnsSecret
      onResponse={(json) => {
        if (ownSecret !== null) replaceSecret(ownSecret, (json as Secret).secret);
      }}
      wordingOf={rotationWording}
      adviceFor={({ outcome, code }) =>
        outcome === "unknown" && !explainedCodes.includes(code) && adviceAfterLoss[isOwn ? "own" : "other"]
      }
    />
  );
}

const mayIssue = ({ rules }: TokenJson): boolean =>
  rules.some(({ on, may }) => on === "tokens" && may.includes("write"));

export function RevokeToken({ token }: Props): VNode {
  const isOwn = useTokenId() === token.id;
  const sentences = [
    `Revoke ${token.name}? Every program that uses it loses its access within seconds.`,
    isOwn && "So does this console, because you are signed in with it.",
    "A region that is cut off lets it read and renew until the region is back.",
    mayIssue(token) &&
      `The tokens that it has created go on working. To end them too, run: synod token revoke ${token.id} --issued`,
  ];

  async function findChange({ find }: Check): Promise<string | null> {
    const now = await find<TokenJson>(pathOf(token));
    if (now === null || now.modRevision === token.modRevision) return null;
    return wasRotated(token, now) ? "someone has rotated the token" : "someone has changed the token's settings";
  }

  return (
    <Action
      label="Revoke"
      subject={token.name}
      kind="danger"
      request={{ method: "DELETE", path: pathOf(token), isUnkeyed: true }}
      findChange={findChange}
      goneCode="token-not-found"
      question={sentences.filter(Boolean).join(" ")}
      done="The token is revoked"
      after={() => go(linkTo("tokens"))}
    />
  );
}
