import { render } from 'preact';

render(<h1>Easegress</h1>, document.body);
