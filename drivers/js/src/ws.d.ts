// SPDX-License-Identifier: Apache-2.0
//
// The package ws stands in for the standard class before Node 22.
declare module "ws" {
    const implementation: typeof WebSocket;
    export default implementation;
}
