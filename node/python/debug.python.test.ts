import { debugTests } from './_debug-tests.ts'

debugTests('python3', () => 'python3')
