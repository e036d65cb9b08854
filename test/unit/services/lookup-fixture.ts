/** The checks that the tests of lookups register. */
import type { CheckStatus } from "../../../src/services/model.ts";
import { checks } from "../../support/store/service-examples.ts";

export const [ttl, http, , alias, plain] = checks;
export const say = (status: CheckStatus, output = "") => ({ status, output });
