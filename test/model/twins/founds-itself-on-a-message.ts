/**
 * Broken: an empty acceptor initializes itself on any protocol message, and votes. Violates F1: it may have lost its
 * data, including earlier promises and votes.
 */
import { admit } from "../../../src/paxos/enrolment.ts";
import { enrolledStorage } from "../../support/memory-acceptor.ts";
import { members } from "../single-decree/state.ts";
import { twin } from "./twin.ts";

export const foundsItselfOnAMessage = twin(
  "founds itself on a message",
  "F1",
  "A1-A3 no promise goes down",
  {
    admit(enrolment, counter, address) {
      if (enrolment !== null) return admit(enrolment, counter, address);
      return { admitted: true, persist: enrolledStorage(members, address.region).enrolment };
    },
  },
  { emptiedAcceptors: 1 },
);
