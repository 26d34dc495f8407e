# SPDX-License-Identifier: Apache-2.0
#
# Two Rust static libraries: raft-rs and foca (src/cluster/shim), which only the program links, and the engine's
# tokenizers (src/func/model/tokenizer). They are always optimized, so all presets share one cargo directory.

find_program(CARGO_PROGRAM cargo HINTS "$ENV{HOME}/.cargo/bin")
find_program(PROTOC_PROGRAM protoc)
if(NOT CARGO_PROGRAM OR NOT PROTOC_PROGRAM)
  message(FATAL_ERROR "Not found: cargo or protoc.\nRun tools/setup, which installs what the build needs.")
endif()

set(DBASPOT_CARGO_DIR "${CMAKE_SOURCE_DIR}/build/cargo" CACHE PATH "where cargo builds the shim")
set(cargo_build "${CARGO_PROGRAM}" build --quiet --release --locked)
set(cargo_output release)
if(DBASPOT_PORTABLE)
  get_filename_component(rust_bin "${CARGO_PROGRAM}" DIRECTORY)
  set(cargo_build ${CMAKE_COMMAND} -E env --modify "PATH=path_list_prepend:${rust_bin}"
    "RUSTFLAGS=--remap-path-prefix=$ENV{HOME}=~" ${cargo_build} --target ${DBASPOT_PORTABLE}-unknown-linux-gnu)
  set(cargo_output ${DBASPOT_PORTABLE}-unknown-linux-gnu/release)
endif()
set(shim_dir "${CMAKE_SOURCE_DIR}/src/cluster/shim")
set(shim_object "${CMAKE_BINARY_DIR}/dbaspot_shim.o")
set(shim_library "${CMAKE_BINARY_DIR}/libdbaspot_shim.a")
file(GLOB shim_sources CONFIGURE_DEPENDS "${shim_dir}/*.rs" "${shim_dir}/Cargo.*")

# Without PROTOC, raft-proto's build script may run a binary that its crate bundles. Only the shim's own symbols stay
# global: Rust's runtime defines cbrt, fmod and others, which would replace libm's and change SQL results.
add_custom_command(OUTPUT "${shim_library}"
  COMMAND ${CMAKE_COMMAND} -E env "PROTOC=${PROTOC_PROGRAM}" ${cargo_build} --target-dir "${DBASPOT_CARGO_DIR}"
  COMMAND ${CMAKE_LINKER} -r -u consensus_new -u gossip_new -o "${shim_object}"
          "${DBASPOT_CARGO_DIR}/${cargo_output}/libdbaspot_shim.a"
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=consensus_* --keep-global-symbol=gossip_*
          --remove-section=.llvmbc --remove-section=.llvmcmd "${shim_object}"
  COMMAND ${CMAKE_COMMAND} -E rm -f "${shim_library}"
  COMMAND ${CMAKE_AR} rcs "${shim_library}" "${shim_object}"
  DEPENDS ${shim_sources} WORKING_DIRECTORY "${shim_dir}" VERBATIM COMMENT "Building the Rust shim")
add_custom_target(dbaspot_shim_build DEPENDS "${shim_library}")

add_library(dbaspot_shim STATIC IMPORTED)
set_target_properties(dbaspot_shim PROPERTIES IMPORTED_LOCATION "${shim_library}")
add_dependencies(dbaspot_shim dbaspot_shim_build)

set(tokenizer_dir "${CMAKE_SOURCE_DIR}/src/func/model/tokenizer")
set(tokenizer_object "${CMAKE_BINARY_DIR}/dbaspot_tokenizer.o")
set(TOKENIZER_LIBRARY "${CMAKE_BINARY_DIR}/libdbaspot_tokenizer.a")

# Section groups are dissolved, or the linker would merge those that the other library has too. Collected
# sections leave their weak references behind as strong ones, which --strip-unneeded removes.
add_custom_command(OUTPUT "${TOKENIZER_LIBRARY}"
  COMMAND ${cargo_build} --target-dir "${DBASPOT_CARGO_DIR}/tokenizer"
  COMMAND ${CMAKE_LINKER} -r --gc-sections --force-group-allocation --strip-debug
          -u tokenizer_new -u tokenizer_encode -u tokenizer_free -o "${tokenizer_object}"
          "${DBASPOT_CARGO_DIR}/tokenizer/${cargo_output}/libdbaspot_tokenizer.a"
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=tokenizer_* --strip-unneeded
          --remove-section=.llvmbc --remove-section=.llvmcmd "${tokenizer_object}"
  COMMAND ${CMAKE_COMMAND} -E rm -f "${TOKENIZER_LIBRARY}"
  COMMAND ${CMAKE_AR} rcs "${TOKENIZER_LIBRARY}" "${tokenizer_object}"
  DEPENDS "${tokenizer_dir}/lib.rs" "${tokenizer_dir}/Cargo.toml" "${tokenizer_dir}/Cargo.lock"
  WORKING_DIRECTORY "${tokenizer_dir}" VERBATIM COMMENT "Building the tokenizers")
add_custom_target(dbaspot_tokenizer_build DEPENDS "${TOKENIZER_LIBRARY}")

add_library(dbaspot_tokenizer STATIC IMPORTED GLOBAL)
set_target_properties(dbaspot_tokenizer PROPERTIES IMPORTED_LOCATION "${TOKENIZER_LIBRARY}")
add_dependencies(dbaspot_tokenizer dbaspot_tokenizer_build)
