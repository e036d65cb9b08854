"use client";
import { useActionState, type ReactNode } from "react";
import { propose } from "./actions";

export function Choice({ dishes }: { readonly dishes: readonly string[] }): ReactNode {
  const [result, action] = useActionState(propose, null);
  return (
    <form action={action}>
      {dishes.map((dish) => (
        <button key={dish} name="dish" value={dish}>
          {dish}
        </button>
      ))}
      {result && (
        <output>
          {result.yours ? "You chose" : "The lunch is already"} {result.value}.
        </output>
      )}
    </form>
  );
}
