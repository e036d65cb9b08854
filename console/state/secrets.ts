/** The new secrets of API tokens that the user has not saved yet. Synod cannot show them again. */
import { Shared } from "./shared.ts";

export interface Secret {
  /** The token's name. */
  readonly name: string;
  readonly secret: string;
}

/** `awaited` counts the requests under way whose response will have a secret. */
export const secrets = new Shared<{ readonly unsaved: readonly Secret[]; readonly awaited: number }>({
  unsaved: [],
  awaited: 0,
});

const isAtStake = (): boolean => secrets.value.unsaved.length + secrets.value.awaited > 0;

addEventListener("beforeunload", (event) => {
  if (isAtStake()) event.preventDefault();
});

/** Shows the secret of a response, wherever the user is by then. */
export async function showSecretOf(response: Promise<unknown>): Promise<void> {
  secrets.update({ awaited: secrets.value.awaited + 1 });
  const added = await response.then(
    (secret) => [secret as Secret],
    () => [],
  );
  secrets.update({ unsaved: [...secrets.value.unsaved, ...added], awaited: secrets.value.awaited - 1 });
}

/** The user has saved the first secret. */
export const dropSecret = (): void => secrets.update({ unsaved: secrets.value.unsaved.slice(1) });

export function afterSecretsAreSaved(action: () => void): void {
  const check = (): void => {
    if (!isAtStake()) action();
  };
  secrets.listen(check);
  check();
}
