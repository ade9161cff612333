// A user of the console, and what they may see. Implemented by link-sign-in.ts and token-sign-in.ts.

import type { Kinds } from '#operator/resources/kind.ts';
import type { ObjectRef, SessionInfo } from '../api.ts';

export interface Rights {
  /** Equal for viewers with equal rights, who can then share responses. */
  readonly key: string;
  /** Whether the viewer may read the object. Scopes that were not requested are denied. */
  object(object: ObjectRef): boolean;
  /** Whether the viewer may also see the object's live requests. */
  traffic(object: ObjectRef): boolean;
  /** Whether the viewer may see the live requests of at least one object. */
  readonly someTraffic: boolean;
  /** Whether the viewer may see live requests in all namespaces, including requests that matched no route. */
  readonly allTraffic: boolean;
  /** Whether the viewer may see the proxies' names and versions. */
  readonly proxies: boolean;
}

/** For each namespace, the kinds of objects that it contains. */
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
