"use server";
import { proposeLunch } from "./lunch";
import { synodForRequest } from "./synod";

export async function propose(_previous: unknown, form: FormData): ReturnType<typeof proposeLunch> {
  return proposeLunch(await synodForRequest(), form);
}
