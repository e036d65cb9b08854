import type { ReactNode } from "react";
import { Choice } from "./choice";
import { Countdown } from "./countdown";
import { loadLunch } from "./lunch";
import { synodForRequest } from "./synod";

export default async function Page(): Promise<ReactNode> {
  const { dishes, kitchens, msLeft } = await loadLunch(await synodForRequest());
  return (
    <main>
      <p>Kitchens: {kitchens.map(({ instance }) => instance).join(", ")}</p>
      <p>
        Seconds until the next choice: <Countdown initialMs={msLeft} />
      </p>
      <Choice dishes={dishes} />
    </main>
  );
}
