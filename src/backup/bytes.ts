/** Compression and checksums of backups, with what Node and Workers both provide. */

export async function sha256(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
}

export async function gzip(text: string): Promise<Uint8Array<ArrayBuffer>> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("gzip"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** @returns null if the bytes are not UTF-8 in gzip, or have more than `atMost` bytes after decompression. */
export async function gunzip(bytes: Uint8Array<ArrayBuffer>, atMost: number): Promise<string | null> {
  const reader = new Blob([bytes]).stream().pipeThrough<Uint8Array>(new DecompressionStream("gzip")).getReader();
  const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  const texts: string[] = [];
  try {
    for (let size = 0; size <= atMost;) {
      const { done, value } = await reader.read();
      if (done) return texts.join("") + decoder.decode();
      size += value.length;
      texts.push(decoder.decode(value, { stream: true }));
    }
    await reader.cancel();
    return null;
  } catch {
    return null;
  }
}
