/** Types for the part of node-forge that computes MD5. Browsers have no built-in MD5. */
declare module 'node-forge/lib/md5.js' {
  interface Md5 {
    update(binary: string): Md5
    digest(): { getBytes(): string }
  }
  const md5: { create(): Md5 }
  export default md5
}
