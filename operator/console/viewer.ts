// Who looks at the console, and what they may see. link-sign-in.ts and token-sign-in.ts implement it.

import type { Kinds } from '#operator/resources/kind.ts';
import type { ObjectRef, SessionInfo } from './api.ts';

export interface Rights {
  /** Equal for viewers with equal rights, who can then share responses. */
  readonly key: string;
  /** Whether the viewer may get the object. Scopes that were not asked for are denied. */
  object(object: ObjectRef): boolean;
  /** Whether the viewer may also see the object's live requests. */
  traffic(object: ObjectRef): boolean;
  /** Live requests of any object at all. */
  readonly someTraffic: boolean;
  /** Live requests in all namespaces, including those that no route took. */
  readonly allTraffic: boolean;
  /** The proxies' names and versions. */
  readonly proxies: boolean;
}

/** Namespace → kinds of which it has objects. */
export type Scopes = ReadonlyMap<string, ReadonlySet<string>>;

export interface Viewer {
  readonly name: string;
  rights(scopes: Scopes): Promise<Rights>;
}

export interface SignIn {
  readonly method: SessionInfo['signIn'];
  /** Null if the token is not valid. */
  viewerOf(token: string): Promise<Viewer | null>;
  /** Exchanges the code of a link for a token. */
  redeem(code: string): string;
}

export const allRights: Rights = {
  key: 'all',
  object: () => true,
  traffic: () => true,
  someTraffic: true,
  allTraffic: true,
  proxies: true,
};

/** Rights together with the kinds, which decide whose rights count for a unit. */
export interface ViewRights extends Rights {
  readonly kinds: Kinds;
}
