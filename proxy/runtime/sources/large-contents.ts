// Fetches the contents of units that are too large for one message. A change carries only the digest of such a unit's
// content. The proxy requests the contents that it lacks and receives them in pieces. Pieces outlive the connection, so
// the next connection resumes the transfer, with any operator.

import { maxLargeUnitBytes, type LargeContent, type WireUnit } from '#proxy/common/contract/messages.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';

/** Maximum number of characters kept for the next connection. */
const maxKeptSize = 64 * 1024 * 1024;

interface Part {
  readonly large: LargeContent;
  readonly texts: string[];
  length: number;
}

export interface LargeStats {
  /** Characters received. */
  readonly received: number;
  /** Characters that were kept from an interrupted connection and did not have to be resent. */
  readonly resumed: number;
  /** Characters waiting for the rest of their change. */
  readonly waiting: number;
}

export interface ContentDeps {
  /** The content of the proxy's large unit with that digest; undefined if it has none. */
  readonly known: (digest: string) => unknown;
  /** Returns false if the connection is closed. */
  readonly ask: (digest: string, from: number) => boolean;
}

export class LargeContents implements LargeStats {
  received = 0;
  resumed = 0;
  private readonly parts = new Map<string, Part>();
  private readonly maxKeptSize: number;
  private awaited: { readonly part: Part; readonly done: (whole: boolean) => void } | null = null;

  constructor(maxSize = maxKeptSize) {
    this.maxKeptSize = maxSize;
  }

  get waiting(): number {
    let length = 0;
    for (const part of this.parts.values()) length += part.length;
    return length;
  }

  /**
   * Returns the units with their contents: the same array if none was missing, or null if the connection ended first.
   * Throws if the received content does not match what was announced.
   */
  async fill(units: readonly WireUnit[], deps: ContentDeps): Promise<readonly WireUnit[] | null> {
    const wanted = new Map(units.flatMap(({ large }) => (large === undefined ? [] : [[large.digest, large] as const])));
    for (const digest of this.parts.keys()) if (!wanted.has(digest)) this.parts.delete(digest);
    if (wanted.size === 0) return units;
    const contents = new Map<string, unknown>();
    for (const [digest, large] of wanted) {
      const known = deps.known(digest);
      if (known !== undefined) contents.set(digest, known);
      else if (!(await this.receive(large, deps))) return null;
    }
    const parts = [...this.parts];
    this.parts.clear();
    for (const [digest, { texts }] of parts) contents.set(digest, contentOf(digest, texts.join('')));
    return units.map((unit) =>
      unit.large === undefined ? unit : { ...unit, content: contents.get(unit.large.digest) },
    );
  }

  /** Returns false for a piece that was not requested. */
  take({ digest, from, text }: { readonly digest: string; readonly from: number; readonly text: string }): boolean {
    const { awaited } = this;
    if (awaited === null) return false;
    const { part, done } = awaited;
    const { large } = part;
    if (large.digest !== digest || from !== part.length || from + text.length > large.length) return false;
    part.texts.push(text);
    part.length += text.length;
    this.received += text.length;
    if (part.length === large.length) done(true);
    return true;
  }

  /** Called when the connection closes. */
  interrupt(): void {
    this.awaited?.done(false);
    for (const digest of this.parts.keys()) {
      if (this.waiting <= this.maxKeptSize) return;
      this.parts.delete(digest);
    }
  }

  /** False when the connection ended first. */
  private async receive(large: LargeContent, { ask }: ContentDeps): Promise<boolean> {
    const { digest, length } = large;
    if (length > maxLargeUnitBytes) throw new Error(`the announced unit has ${length} characters, which is too many`);
    const part = this.parts.get(digest) ?? { large, texts: [], length: 0 };
    this.parts.set(digest, part);
    this.resumed += part.length;
    if (part.length === length) return true;
    const whole = new Promise<boolean>((done) => (this.awaited = { part, done }));
    try {
      return ask(digest, part.length) && (await whole);
    } finally {
      this.awaited = null;
    }
  }
}

function contentOf(digest: string, text: string): unknown {
  if (shortDigest(text) !== digest) throw new Error('the content of a large unit differs from its digest');
  return JSON.parse(text) as unknown;
}
