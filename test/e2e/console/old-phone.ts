/** Makes a page of Chromium lack the functions that iOS 16.4 lacks. */

/** An init script. It has what Safari got after 16.4, or has not yet. */
export const asOnOldPhone = `{
  const iterators = Iterator.prototype;
  for (const [owner, names] of [
    [AbortSignal, "any"],
    [ArrayBuffer.prototype, "transfer transferToFixedLength detached"],
    [Blob.prototype, "bytes"],
    [Error, "isError captureStackTrace"],
    [iterators, "drop every filter find flatMap forEach map reduce some take toArray"],
    [JSON, "rawJSON isRawJSON"],
    [Map, "groupBy"],
    [Map.prototype, "getOrInsert getOrInsertComputed"],
    [Math, "sumPrecise f16round"],
    [Object, "groupBy"],
    [Promise, "withResolvers try"],
    [ReadableStream, "from"],
    [ReadableStream.prototype, "values"],
    [RegExp, "escape"],
    [Request.prototype, "bytes"],
    [Response, "json"],
    [Response.prototype, "bytes"],
    [Set.prototype, "difference intersection isDisjointFrom isSubsetOf isSupersetOf symmetricDifference union"],
    [Uint8Array, "fromBase64 fromHex"],
    [Uint8Array.prototype, "setFromBase64 setFromHex toBase64 toHex"],
    [URL, "canParse parse"],
    [URLSearchParams.prototype, "size"],
    [window, "AsyncDisposableStack DisposableStack Iterator requestIdleCallback scheduler SuppressedError Temporal"],
  ]) for (const name of names.split(" ")) delete owner[name];
  delete ReadableStream.prototype[Symbol.asyncIterator];
}`;

/** Uses what the guide promises for such a phone, beside the clock. */
export const useOfLibrary = (token: string): string => `(async () => {
  const { Synod } = await import("/synod.js");
  const synod = new Synod(location.origin + "/synod", { token: "${token}", timeout: 120 });
  const { value } = await synod.decide("phone", "größer");
  await synod.put("phone/a", value);
  const { value: change } = await synod.watch({ key: "phone/a" }, { initial: true }).next();
  const { entries } = await synod.list("phone/");
  const lock = await synod.lock("phone");
  await synod.register("quiz", { instance: "quiz", address: location.hostname, port: Number(location.port) });
  const { status } = await synod.service("quiz").fetch("/quiz", { signal: new AbortController().signal });
  const results = [value, change.entry.text(), entries.length, (await lock.get("phone/a")).text(), status];
  synod.close();
  return results;
})()`;
