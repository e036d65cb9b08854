/** Workers convert base64 natively, and Node in JavaScript. Replicas must decode a command alike in both ways. */
import { expect, it } from "vitest";
import { bytesOfBase64 } from "../../../src/support/bytes.ts";

it("the native conversion gives the same text as `btoa`, and accepts only that text", () => {
  expect("fromBase64" in Uint8Array).toBe(true);
  for (let length = 0; length <= 256; length += 1) {
    const bytes = Uint8Array.from({ length }, (_, at) => 255 - at);
    const text = btoa(String.fromCharCode(...bytes));
    expect([bytes.toBase64(), bytesOfBase64(text)]).toEqual([text, bytes]);
  }
  for (const text of ["QQ", "QQ=", "QR==", "QQ==\n", "Q Q==", "QQ==QQ==", "-_-_", "é", "="])
    expect(bytesOfBase64(text), text).toBeNull();
});
