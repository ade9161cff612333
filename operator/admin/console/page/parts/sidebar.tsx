// The navigation: a sidebar on a wide screen, and a bar with a menu on a narrow one.

import type { ComponentType } from 'preact';
import { useState } from 'preact/hooks';
import type { Overview } from '#operator/admin/console/api.ts';
import { count } from '../format.ts';
import { linkTo } from '../state/address.ts';
import { useCell } from '../state/cell.ts';
import { signOut } from '../state/session.ts';
import { isDark, toggleTheme } from '../state/theme.ts';
import { paused } from '../state/use-read.ts';
import { useRecentChanges } from './changes.tsx';
import { Icon, type IconName } from './icons.tsx';

export interface Tab {
  /** The name of the view in the URL. The tab's icon has the same name. */
  readonly view: IconName;
  readonly group: string;
  readonly title: string;
  /** The keyboard shortcut for the tab is `g` followed by this key. */
  readonly key: string;
  readonly View: ComponentType<{ readonly overview: Overview | null }>;
  /** Returns the number of problems in the view, which the tab shows as a badge. */
  readonly problems?: (facts: Overview & { readonly badChanges: number }) => number;
  /** The tab is hidden while this function returns false, but its URL still works. By default a tab is always shown. */
  readonly isUsed?: (overview: Overview) => boolean;
}

interface SidebarProps {
  readonly tabs: readonly Tab[];
  readonly current: string;
  readonly overview: Overview | null;
  readonly onHelp: () => void;
  readonly onSkip: () => void;
}

export function Sidebar({ tabs, current, overview, onHelp, onSkip }: SidebarProps) {
  const [isOpen, setOpen] = useState(false);
  const badChanges = useRecentChanges().filter(({ isProblem }) => isProblem).length;
  const problemsOf = ({ problems }: Tab): number => (overview && problems?.({ ...overview, badChanges })) ?? 0;
  const shown = tabs.filter(
    ({ view, isUsed }) => view === current || isUsed === undefined || (overview !== null && isUsed(overview)),
  );
  return (
    <header class={`sidebar ${isOpen ? 'open' : ''}`}>
      <button type="button" class="skip" onClick={onSkip}>
        Skip to the content
      </button>
      <a class="brand" href={linkTo('traffic')}>
        <img src="icon.svg" alt="" width={24} height={24} />
        Easegress
      </a>
      <button type="button" class="menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <Icon name="menu" />
        Menu
        <ProblemCount number={shown.reduce((sum, tab) => sum + problemsOf(tab), 0)} tone="error" />
      </button>
      <nav aria-label="Views">
        {Array.from(
          Map.groupBy(shown, ({ group }) => group),
          ([group, members]) => (
            <div key={group} role="group" aria-label={group}>
              <p aria-hidden="true">{group}</p>
              {members.map((tab) => (
                <a
                  key={tab.view}
                  href={linkTo(tab.view)}
                  aria-current={tab.view === current && 'page'}
                  onClick={() => setOpen(false)}
                >
                  <Icon name={tab.view} />
                  {tab.title}
                  <ProblemCount number={problemsOf(tab)} tone={tab.view === 'certificates' ? 'warning' : 'error'} />
                </a>
              ))}
            </div>
          ),
        )}
      </nav>
      <Tools overview={overview} onHelp={onHelp} />
    </header>
  );
}

function ProblemCount({ number, tone }: { readonly number: number; readonly tone: string }) {
  if (number === 0) return null;
  return (
    <span class={`badge end ${tone}`}>
      {count(number)}
      <span class="unseen"> with problems</span>
    </span>
  );
}

function Tools({ overview, onHelp }: Pick<SidebarProps, 'overview' | 'onHelp'>) {
  const isPaused = useCell(paused);
  const dark = useCell(isDark);
  return (
    <div class="tools">
      <button type="button" class={isPaused ? 'paused' : ''} onClick={() => paused.set(!isPaused)}>
        <Icon name={isPaused ? 'play' : 'pause'} />
        {isPaused ? 'Resume updates' : 'Pause updates'}
      </button>
      <button type="button" onClick={toggleTheme}>
        <Icon name="theme" />
        {dark ? 'Light theme' : 'Dark theme'}
      </button>
      <button type="button" onClick={onHelp}>
        <Icon name="keys" />
        Shortcuts
      </button>
      {overview?.mode === 'cluster' && (
        <button type="button" onClick={signOut}>
          <Icon name="leave" />
          Sign out
        </button>
      )}
    </div>
  );
}
