export { freePorts } from '../../node/io/dev/free-ports.ts'
