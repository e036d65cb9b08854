/** Path segments of the routes below `/services`. */
import { checkIn, instanceIn, serviceIn } from "../../../http/routing/names.ts";
import type { ServiceName } from "../../../../src/services/model.ts";

export const serviceSegment = {
  about:
    "The service's name. To register an instance, it must have 1 to 63 letters, digits, underscores and inner hyphens",
  read: serviceIn,
  resource: (service: ServiceName) => service,
};
export const instanceSegment = {
  about:
    "The instance's name. Two instances cannot have the same name, even in different services. The name `events` is reserved",
  read: instanceIn,
};
export const checkSegment = { about: "The check's id", read: checkIn };
