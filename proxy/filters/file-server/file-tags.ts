// ETags of files. They are derived from the content, so that all replicas agree, and so that a release is noticed even
// if its files have the same times and sizes as in the previous release.

import { createHash } from 'node:crypto';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import type { OpenFile } from './root-folder.ts';

/** The first request for a file waits for its hash. For larger files, only the first and the last piece are hashed. */
const maxHashedBytes = 8 * 1024 * 1024;
const pieceBytes = 128 * 1024;
const maxTags = 4096;

export function tagOf(data: Buffer): string {
  return formatDigest(sha256(data));
}

/** Caches the ETags of files whose content is not kept in memory. */
export class FileTags {
  /** By `version`, the least recently used first. */
  private readonly tags = new Map<string, Promise<string>>();

  /** The file must stay open until the promise settles. */
  async of(file: OpenFile): Promise<string> {
    const { tags } = this;
    const tag = tags.get(file.version) ?? read(file);
    tags.delete(file.version);
    tags.set(file.version, tag);
    evictOldest(tags, maxTags);
    try {
      return await tag;
    } catch (error) {
      tags.delete(file.version);
      throw error;
    }
  }
}

async function read({ handle, size, modified, version }: OpenFile): Promise<string> {
  const hash = createHash('sha256');
  const isSampled = size > maxHashedBytes;
  if (isSampled) hash.update(modified === null ? version : `${modified} ${size}`);
  const piece = Buffer.allocUnsafe(pieceBytes);
  for (let position = 0; position < size; position += isSampled ? size - pieceBytes : pieceBytes) {
    const { bytesRead } = await handle.read(piece, 0, pieceBytes, position);
    hash.update(piece.subarray(0, bytesRead));
  }
  return formatDigest(hash.digest());
}

function formatDigest(digest: Buffer): string {
  return digest.toString('base64url', 0, 15);
}
