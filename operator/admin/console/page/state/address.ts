// The URL fragment holds the view and all selections in it, so every view can be bookmarked and shared.

import type { ObjectRef } from '#operator/admin/console/api.ts';
import { Cell, useCell } from './cell.ts';

export interface Address {
  readonly view: string;
  readonly params: URLSearchParams;
}

type Params = Readonly<Record<string, string | number | undefined>>;

export const address = new Cell(readAddress());
addEventListener('hashchange', () => address.set(readAddress()));

function readAddress(): Address {
  const [, view = '', query = ''] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { view: view === '' ? 'traffic' : view, params: new URLSearchParams(query) };
}

/** A parameter of the page's address. Empty if the address lacks it. */
export function useParam(name: string): string {
  return useCell(address).params.get(name) ?? '';
}

/** Leaves out empty values. */
export function queryOf(params: Params): string {
  const given = Object.entries(params).filter(([, value]) => value !== undefined && value !== '');
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  // A query may contain slashes and colons, and addresses are easier to read with them.
  return query === '' ? '' : `?${query.replaceAll('%2F', '/').replaceAll('%3A', ':')}`;
}

export function linkTo(view: string, params: Params = {}): string {
  return `#/${view}${queryOf(params)}`;
}

export function objectLink({ kind, namespace, name }: ObjectRef): string {
  return linkTo('object', { kind, namespace, name });
}

/** The current address with other values for some parameters. */
export function linkWith(changes: Params): string {
  const { view, params } = address.value;
  return linkTo(view, { ...Object.fromEntries(params), ...changes });
}

/** Adds no entry to the browser's history, so it suits text that is being typed. */
export function replaceAddress(link: string): void {
  history.replaceState(null, '', link);
  address.set(readAddress());
}
