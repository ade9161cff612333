// Keyboard shortcuts. Everything also works with Tab and Enter alone.

import { useLayoutEffect } from 'preact/hooks';
import { linkTo } from '../state/address.ts';
import { Facts } from './basics.tsx';
import { Dialog } from './controls.tsx';

type Tabs = readonly { readonly view: string; readonly title: string; readonly key: string }[];

export function useShortcuts(tabs: Tabs, openHelp: () => void): void {
  useLayoutEffect(() => {
    let previous = '';
    const onKey = (event: KeyboardEvent): void => {
      const { key, target } = event;
      if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof HTMLElement)) return;
      if ((key === 'ArrowDown' || key === 'ArrowUp') && moveInTable(target, key)) event.preventDefault();
      if (target.closest('input, textarea, select, dialog') !== null) return;
      const tab = previous === 'g' ? tabs.find((one) => one.key === key) : undefined;
      previous = key;
      if (tab !== undefined) location.hash = linkTo(tab.view);
      else if (key === '?') openHelp();
      else if (key === '/') focusSearch();
      else return;
      event.preventDefault();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
}

const searchField = (): HTMLElement | null => document.querySelector<HTMLElement>('[data-search]');

/** In a view without a search field, this opens the route search. */
function focusSearch(): void {
  const field = searchField();
  if (field !== null) return field.focus();
  addEventListener('hashchange', () => setTimeout(() => searchField()?.focus()), { once: true });
  location.hash = linkTo('routes');
}

/** Returns whether the focus has moved. */
function moveInTable(from: HTMLElement, key: 'ArrowDown' | 'ArrowUp'): boolean {
  const row = from.closest('tbody tr');
  const first = from === searchField() && key === 'ArrowDown' ? document.querySelector('tbody tr') : null;
  const rows = [...(row?.parentElement?.querySelectorAll('tr:not(.note)') ?? [])];
  const next = first ?? rows[rows.findIndex((one) => one === row) + (key === 'ArrowDown' ? 1 : -1)];
  const above = row !== null && key === 'ArrowUp' ? searchField() : null;
  const target = next?.querySelector<HTMLElement>('a, button') ?? above;
  target?.focus();
  return target !== null;
}

export function Shortcuts({ tabs, onClose }: { readonly tabs: Tabs; readonly onClose: () => void }) {
  const keys = (...names: string[]) => (
    <span class="row">
      {names.map((name) => (
        <kbd>{name}</kbd>
      ))}
    </span>
  );
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <Facts
        facts={[
          ['Search', keys('/')],
          ['Next or previous row', keys('↓', '↑')],
          ...tabs.map(({ title, key }) => [title, keys('g', key)] as const),
          ['This list', keys('?')],
        ]}
      />
    </Dialog>
  );
}
