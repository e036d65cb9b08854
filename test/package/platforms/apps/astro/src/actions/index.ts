import { defineAction } from "astro:actions";
import { proposeLunch } from "../lib/lunch";
import { synodFor } from "../lib/synod";

export const server = {
  propose: defineAction({
    accept: "form",
    handler: async (form, { request }) => proposeLunch(synodFor(request), form),
  }),
};
