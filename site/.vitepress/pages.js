// Copies the README, the manual and every file that they link to into the folder from which VitePress builds the site.
// Linked source files and folders become pages too, so the site is complete without a link to a hosted repository.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export const repository = path.join(import.meta.dirname, '../..');
export const pagesFolder = path.join(import.meta.dirname, '../pages');

const picture = /\.(png|svg)$/;
/** Matches code blocks too, so that links and comments inside a code block are left as they are. */
const blockCommentOrLink = /^ *(`{3,})[^]*?^ *\1$|(<!--[^]*?-->)|\]\((?![a-z]+:)([^)#\s]+)(#[^)]*)?\)/gm;
/** Covers the entries of the repository's .gitignore files. */
const ignoredByGit =
  /(^|\/)(node_modules|dist|coverage|\.vitest|\.reports)$|\.(log|key)$|^site\/(pages|\.vitepress\/(cache|\.temp))$/;
/** Long lists of measurements, which would match almost every search. */
const unsearched = new Set(['docs/internals/benchmark-targets.md']);
const languages = { '.ts': 'ts', '.js': 'js', '.json': 'json', '.yaml': 'yaml', '.sh': 'sh' };

/** Only writes the pages that have changed, so that the development server reloads no others. */
export function copyPages() {
  const files = repositoryFiles();
  // The loop also visits the paths that are added to the set while it runs.
  const wanted = new Set(['README.md']);
  for (const source of wanted) {
    const content = picture.test(source)
      ? readFileSync(path.join(repository, source))
      : Buffer.from(withSiteLinks(source, files, wanted));
    const page = path.join(pagesFolder, pageOf(source));
    if (existsSync(page) && readFileSync(page).equals(content)) continue;
    mkdirSync(path.dirname(page), { recursive: true });
    writeFileSync(page, content);
  }
}

/** The path of the page for a file of the repository, or for a folder, whose path ends with a slash. */
export function pageOf(source) {
  // VitePress skips names that begin with a dot.
  const visible = source.replaceAll(/(?<=^|\/)\./g, '_');
  if (picture.test(source)) return visible;
  if (source.endsWith('/')) return `${visible}index.md`;
  return source.endsWith('.md') ? visible.replace(/README\.md$/, 'index.md') : `${visible}.md`;
}

/** Files that git ignores, such as keys in a state folder, never reach the site. */
function repositoryFiles() {
  if (!existsSync(path.join(repository, '.git'))) return archiveFiles('');
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', list, { cwd: repository, encoding: 'utf8' }).split('\0');
  return files.filter((file) => file !== '' && existsSync(path.join(repository, file)));
}

/** Lists the files below `folder` in a copy without git, such as a downloaded archive. */
function archiveFiles(folder) {
  return readdirSync(path.join(repository, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = path.join(folder, entry.name);
    if (ignoredByGit.test(file)) return [];
    return entry.isDirectory() ? archiveFiles(file) : [file];
  });
}

/** The Markdown of a page, with links that lead to pages of the site. Adds the targets of these links to `wanted`. */
function withSiteLinks(source, files, wanted) {
  const folder = source.endsWith('/') ? source : path.dirname(source);
  return markdownOf(source, files).replaceAll(blockCommentOrLink, (match, ...groups) => {
    const [, comment, link, heading = ''] = groups;
    if (comment !== undefined) return '';
    const target = link === undefined ? undefined : findTarget(path.join(folder, link), files);
    // A link without a target stays as it is, and VitePress then fails the build.
    if (target === undefined) return match;
    wanted.add(target);
    return `](./${path.relative(path.dirname(pageOf(source)), pageOf(target))}${heading})`;
  });
}

function findTarget(linked, files) {
  const folder = path.join(linked, '/');
  const file = [linked, `${folder}README.md`].find((candidate) => files.includes(candidate));
  return file ?? (files.some((each) => each.startsWith(folder)) ? folder : undefined);
}

function markdownOf(source, files) {
  const heading = `---\nsearch: false\naside: false\n---\n\n# \`${source}\`\n\n`;
  if (source.endsWith('/')) {
    const names = files.filter((file) => file.startsWith(source)).map((file) => file.slice(source.length));
    const isLinked = (name) => /^[^/]+\.(md|yaml)$/.test(name);
    return heading + names.map((name) => (isLinked(name) ? `- [${name}](${name})` : `- \`${name}\``)).join('\n');
  }
  const text = readFileSync(path.join(repository, source), 'utf8');
  if (source === 'README.md') return homePage(text);
  if (source.startsWith('docs/reference/filters/')) return `[All filters](../filters.md)\n\n${text}`;
  if (source.endsWith('.md')) return unsearched.has(source) ? `---\nsearch: false\n---\n\n${text}` : text;
  const fence = '`'.repeat(6);
  return `${heading}${fence}${languages[path.extname(source)] ?? 'text'}\n${text.trimEnd()}\n${fence}\n`;
}

/** Puts the first command, a pipeline and the console below the README's title and first paragraph. style.css sets them side by side. */
function homePage(readme) {
  const firstScreen = readFileSync(path.join(repository, 'site/first-screen.md'), 'utf8').replaceAll('](../', '](');
  const paragraphs = readme.split('\n\n').toSpliced(2, 0, firstScreen);
  return `---\naside: false\npageClass: home-page\n---\n\n${paragraphs.join('\n\n')}`;
}
