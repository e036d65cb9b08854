/**
 * Broken: an empty acceptor initializes itself on any protocol message, and votes. Violates F1: it may have lost its
 * data, including earlier promises and votes.
 */
import { admit } from "../../../../src/paxos/identity.ts";
import { enrolledStorage } from "../../../support/memory-acceptor.ts";
import { members } from "../single-decree/state.ts";
import { mutant } from "./mutant.ts";

export const foundsItselfOnAMessage = mutant(
  "founds itself on a message",
  "F1",
  "A1-A3 no promise goes down",
  {
    admit(storedIdentity, counter, address) {
      if (storedIdentity !== null) return admit(storedIdentity, counter, address);
      return { admitted: true, persist: enrolledStorage(members, address.region).storedIdentity };
    },
  },
  { emptiedAcceptors: 1 },
);
