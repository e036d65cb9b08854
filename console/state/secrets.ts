/** The new secrets of API tokens that the user has not saved yet. Synod cannot show them again. */
import { Shared } from "./shared.ts";

export interface Secret {
  /** The token's name. */
  readonly name: string;
  readonly secret: string;
}

export const secrets = new Shared<{ readonly unsaved: readonly Secret[] }>({ unsaved: [] });

addEventListener("beforeunload", (event) => {
  if (secrets.value.unsaved.length > 0) event.preventDefault();
});

export const showSecret = (secret: Secret): void => secrets.update({ unsaved: [...secrets.value.unsaved, secret] });

/** The user has saved the first secret. */
export const dropSecret = (): void => secrets.update({ unsaved: secrets.value.unsaved.slice(1) });

export function afterSecretsAreSaved(action: () => void): void {
  const check = (): void => void (secrets.value.unsaved.length === 0 && action());
  secrets.listen(check);
  check();
}
