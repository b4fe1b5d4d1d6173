// The package socks keeps the declarations of this module in another folder than its code.
declare module 'socks/build/common/constants.js' {
  export { ERRORS } from 'socks/typings/common/constants.js'
}
