/** Causes each incident in a deployment on virtual time, and polls `/monitor` before, during and after it. */
import { it } from "vitest";
import { incidents, expectVerdictsOn } from "../../unit/workers/features/status/incidents.ts";

it.each(incidents.filter(({ isQuick }) => !isQuick))("$name", expectVerdictsOn);
