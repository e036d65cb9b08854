import type { ReactNode } from "react";
import { Form } from "react-router";
import type { Route } from "./+types/home";
import { Countdown } from "../countdown";
import { loadLunch, proposeLunch } from "../lunch.server";
import { synodFor } from "../synod.server";

export async function loader({ request }: Route.LoaderArgs): ReturnType<typeof loadLunch> {
  return loadLunch(synodFor(request));
}

export async function action({ request }: Route.ActionArgs): ReturnType<typeof proposeLunch> {
  return proposeLunch(synodFor(request), await request.formData());
}

export default function Home({ loaderData: data, actionData: result }: Route.ComponentProps): ReactNode {
  return (
    <main>
      <p>Kitchens: {data.kitchens.map(({ instance }) => instance).join(", ")}</p>
      <p>
        Seconds until the next choice: <Countdown initialMs={data.msLeft} />
      </p>
      <Form method="post">
        {data.dishes.map((dish) => (
          <button key={dish} name="dish" value={dish}>
            {dish}
          </button>
        ))}
      </Form>
      {result && (
        <output>
          {result.yours ? "You chose" : "The lunch is already"} {result.value}.
        </output>
      )}
    </main>
  );
}
