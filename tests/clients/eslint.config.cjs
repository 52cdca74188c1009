// NODE_PATH must name the folder with the packages of package.json.
const { configs } = require('@eslint/js');
const globals = require('globals');

const rules = { eqeqeq: 'error', 'no-var': 'error', 'prefer-const': 'error', 'max-len': ['error', 120] };

module.exports = [
  configs.recommended,
  { rules, languageOptions: { ecmaVersion: 2022, globals: globals['shared-node-browser'] } },
  { files: ['**/node.js', 'tests/**'], languageOptions: { globals: globals.node } },
  { files: ['tests/page/**'], languageOptions: { globals: globals.browser } },
];
