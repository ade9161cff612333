// A feature is a group of annotations that belong together, with the code that translates them.

import type { Keys } from './keys.ts';
import type { Route } from './route.ts';

export type Support = 'works' | 'differs' | 'meaningless' | 'unsupported';

export interface KeyFacts {
  /** The verdict, unless `read` gives another one for the value. */
  readonly support: Support;
  /** For the reference page, and for the finding unless the key works. Without a capital or a full stop. */
  readonly note: string;
  /** If the key or its value is not understood, the paths answer 503. */
  readonly protects?: true;
  /** An option of the same name in the controller's ConfigMap is its default. */
  readonly global?: true;
  /** The value is `name` or `namespace/name` of such an object, which the operator has to fetch. */
  readonly names?: 'Secret' | 'ConfigMap';
}

export interface Feature {
  /** Heading on the reference page. */
  readonly title: string;
  /** By name, without the prefix. */
  readonly keys: Readonly<Record<string, KeyFacts>>;
  /** Options that only the controller's ConfigMap has, with their defaults in ingress-nginx. */
  readonly options?: Readonly<Record<string, string>>;
  read?(keys: Keys, route: Route): void;
}

type Traits = Omit<KeyFacts, 'support' | 'note'>;

export function works(note = '', traits: Traits = {}): KeyFacts {
  return { support: 'works', note, ...traits };
}

/** `how` says what is different here. */
export function differs(how: string, traits: Traits = {}): KeyFacts {
  return { support: 'differs', note: how, ...traits };
}

export function meaningless(why: string): KeyFacts {
  return { support: 'meaningless', note: why };
}

/** `remedy` says what to do instead. */
export function unsupported(remedy: string, traits: Traits = {}): KeyFacts {
  return { support: 'unsupported', note: remedy, ...traits };
}
