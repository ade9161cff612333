// A feature is a group of annotations that belong together, with the code that translates them.

import type { KeyFacts, Keys } from './keys.ts';
import type { Route } from './route.ts';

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
