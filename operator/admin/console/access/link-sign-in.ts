// Sign-in on a single machine. A link has a code that works once, so a link in a terminal's or browser's history is useless.

import { randomBytes } from 'node:crypto';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { consoleLimits } from '../limits.ts';
import { allRights, type SignIn, type Viewer } from './viewer.ts';

const owner: Viewer = { name: 'local user', rights: () => Promise.resolve(allRights) };

export class LinkSignIn implements SignIn {
  readonly method = 'link';
  // Secrets are looked up by their hash, so that lookup timing reveals nothing about them.
  private readonly codes = new Set<string>();
  private readonly tokens = new Set<string>();

  newLink(origin: string): string {
    return `${origin}/#code=${addSecret(this.codes)}`;
  }

  redeem(code: string): string {
    if (this.codes.delete(sha256Hex(code))) return addSecret(this.tokens);
    throw new Refusal(
      401,
      'This link was already used, or is from an earlier start. Get a new one with `easegress console`, or restart the gateway.',
    );
  }

  viewerOf(token: string): Promise<Viewer | null> {
    return Promise.resolve(this.tokens.has(sha256Hex(token)) ? owner : null);
  }
}

function addSecret(hashes: Set<string>): string {
  const secret = randomBytes(24).toString('base64url');
  evictOldest(hashes.add(sha256Hex(secret)), consoleLimits.linkSecrets);
  return secret;
}
