// How the site's search reads and ranks pages. Readers type whole questions, in their own words.
// The browser gets each function below as text, so a function cannot use anything outside itself.

import { searchSections } from './search-sections.js';

export const search = {
  provider: 'local',
  options: {
    miniSearch: {
      _splitIntoSections: searchSections,
      options: {
        tokenize: (text) => text.replaceAll(/HTTP\/(?=[23])/gi, 'http').split(/[^\p{L}\p{N}]+/u),
        // Drops the filler words of a question, and cuts endings, so that "redirecting" finds "redirects".
        processTerm: (word) => {
          const filler =
            /^(a|an|the|how|do|does|can|i|my|me|we|our|you|your|is|are|be|it|its|to|of|in|on|at|as|and|or|for|from|with|when|why|what|that|this|get|gets|want|use|using|via|k8s|kubernetes)$/;
          const term = word.toLowerCase();
          if (filler.test(term)) return null;
          return term === 'https' ? term : term.replace(/(?<=[a-z]{3})((?<=g)g(ing|ed)|ing|ed|es|e|(?<!s)s)$/, '');
        },
      },
      searchOptions: {
        // A query without spaces may be the exact name of an entry, which search-sections.js has indexed as `0name0`.
        tokenize: (query) => {
          const words = query
            .replaceAll(/HTTP\/(?=[23])/gi, 'http')
            .replaceAll(/['’]s\b/g, '')
            .split(/[^\p{L}\p{N}]+/u);
          const name = query.trim().replaceAll(/^spec\.|\[\d*\]|[=:].*/g, '');
          return /^$|\s/.test(name) ? words : [...words, `0${name.replaceAll(/^(?=[A-Z])|[^A-Za-z\d]/g, '0')}0`];
        },
        boostTerm: (term) => (/^0.+0$/.test(term) ? 1000 : 1),
        // 413 must not find 403, and "ip" must not find every word that begins with these letters.
        fuzzy: (term) => (/^[a-z]{6,}$/.test(term) ? 0.2 : false),
        prefix: (term) => term.length > 2 && !/^0.+0$/.test(term),
        boost: { title: 4, titles: 2, text: 2 },
        // Tasks come first, because they have whole examples. Pages for contributors come last.
        boostDocument: (id) => {
          if (/\/tasks\/(?!setup)/.test(id)) return id.includes('#if-') ? 1.5 : 2.5;
          if (id.includes('/charts/')) return 2.5;
          if (id.includes('/guides/') || id.endsWith('#write-a-filter')) return 1.5;
          return /\/(internals|test|operator|proxy)\/|CHANGELOG/.test(id) ? 0.5 : 1;
        },
      },
    },
  },
};
