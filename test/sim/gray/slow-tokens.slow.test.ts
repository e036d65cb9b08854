/** Further cities and delays of `slow-tokens.test.ts`. */
import { beforeEach } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { checkHolding } from "./slow-tokens.ts";

beforeEach(digestAtOnce);

checkHolding("others");
