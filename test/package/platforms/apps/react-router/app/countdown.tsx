import { useEffect, useState, type ReactNode } from "react";

/** The first rendering uses only the server's figure, so the browser's result equals the server's. */
export function Countdown({ initialMs }: { readonly initialMs: number }): ReactNode {
  const [msLeft, setMsLeft] = useState(initialMs);

  useEffect(() => {
    const endsAt = Date.now() + initialMs;
    const timer = setInterval(() => setMsLeft(Math.max(0, endsAt - Date.now())), 250);
    return () => clearInterval(timer);
  }, [initialMs]);

  return <span role="timer">{Math.ceil(msLeft / 1000)}</span>;
}
