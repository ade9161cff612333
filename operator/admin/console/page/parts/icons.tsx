// Line icons on a grid of 16 by 16. Each icon has a text beside it, so icons are hidden from screen readers.

const paths = {
  traffic: 'M1.5 8.5h3l2-5.5 3 10 2-4.5h3',
  routes: 'M1.5 8h4c3 0 2-4.5 5-4.5h4M5.5 8c3 0 2 4.5 5 4.5h4M12.5 1.5l2 2-2 2M12.5 10.5l2 2-2 2',
  changes: 'M1 8h4M11 8h4M5 8a3 3 0 1 0 6 0a3 3 0 1 0-6 0',
  failures: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01',
  live: 'M2 3.5h12M2 8h12M2 12.5h7',
  why: 'M2 7a5 5 0 1 0 10 0a5 5 0 1 0-10 0M10.7 10.7l3.8 3.8',
  objects: 'M8 1.5l6 3v7l-6 3-6-3v-7zM2 4.5l6 3 6-3M8 7.5v7',
  certificates: 'M3 7h10v7.5h-10zM5 7v-2.5a3 3 0 0 1 6 0v2.5',
  proxies: 'M2 2h12v5h-12zM2 9h12v5h-12zM4.5 4.5h.01M4.5 11.5h.01',
  apis: 'M5 4l-3.5 4 3.5 4M11 4l3.5 4-3.5 4M9 3l-2 10',
  firewall: 'M8 1.5l5.5 2v4.5c0 3-2 5.3-5.5 6.5c-3.5-1.2-5.5-3.5-5.5-6.5v-4.5z',
  usage: 'M3 14v-5M8 14v-12M13 14v-8',
  ai: 'M8 1.5l1.7 4.8 4.8 1.7-4.8 1.7-1.7 4.8-1.7-4.8-4.8-1.7 4.8-1.7z',
  mesh: 'M6 1.5h4v4h-4zM1.5 10.5h4v4h-4zM10.5 10.5h4v4h-4zM7 5.5l-3 5M9 5.5l3 5M5.5 12.5h5',
  mqtt: 'M2.5 2.5a11 11 0 0 1 11 11M2.5 7a6.5 6.5 0 0 1 6.5 6.5M3 13h.01',
  pause: 'M5.5 3v10M10.5 3v10',
  play: 'M4.5 2.5l9 5.5-9 5.5z',
  theme: 'M13.5 9.5a6 6 0 1 1-7-7a5 5 0 0 0 7 7z',
  keys: 'M1.5 4h13v8h-13zM5 9.5h6M4.5 6.5h.01M8 6.5h.01M11.5 6.5h.01',
  leave: 'M6 2h-3.5v12h3.5M6.5 8h8M11.5 5l3 3-3 3',
  menu: 'M2 4h12M2 8h12M2 12h12',
} as const;

export type IconName = keyof typeof paths;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
