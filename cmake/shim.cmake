# SPDX-License-Identifier: Apache-2.0
#
# Two Rust static libraries: raft-rs and foca (src/cluster/shim), which only the program links, and the engine's
# tokenizers (src/func/model/tokenizer). They are always optimized, so all presets and checkouts share cargo's
# directories, as they share ccache's objects.

find_program(CARGO_PROGRAM cargo HINTS "$ENV{HOME}/.cargo/bin")
find_program(PROTOC_PROGRAM protoc)
if(NOT CARGO_PROGRAM OR NOT PROTOC_PROGRAM)
  message(FATAL_ERROR "Not found: cargo or protoc.\nRun tools/setup, which installs what the build needs.")
endif()

if(NOT "$ENV{XDG_CACHE_HOME}" STREQUAL "")
  set(user_cache "$ENV{XDG_CACHE_HOME}")
elseif(IS_DIRECTORY "$ENV{HOME}")
  set(user_cache "$ENV{HOME}/.cache")
else()
  set(user_cache "${CMAKE_SOURCE_DIR}/build")
endif()
set(DBASPOT_CARGO_DIR "${user_cache}/dbaspot/cargo" CACHE PATH "where cargo builds the shims")

# Sets NAME_sources and NAME_target_dir. Cargo goes by the times of files, and would mistake the older sources of
# another checkout for those that it has built. So each version of the sources has a directory of its own.
function(dbaspot_find_crate name folder)
  file(GLOB sources CONFIGURE_DEPENDS "${folder}/*.rs" "${folder}/Cargo.*")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
  set(digest "")
  foreach(source ${sources})
    file(SHA256 "${source}" part)
    string(SHA256 digest "${digest}${part}")
  endforeach()
  string(SUBSTRING "${digest}" 0 16 digest)
  set(${name}_sources ${sources} PARENT_SCOPE)
  set(${name}_target_dir "${DBASPOT_CARGO_DIR}/${name}-${digest}" PARENT_SCOPE)
endfunction()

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
dbaspot_find_crate(shim "${shim_dir}")

# Without PROTOC, raft-proto's build script may run a binary that its crate bundles. Only the shim's own symbols stay
# global: Rust's runtime defines cbrt, fmod and others, which would replace libm's and change SQL results.
add_custom_command(OUTPUT "${shim_library}"
  COMMAND ${CMAKE_COMMAND} -E env "PROTOC=${PROTOC_PROGRAM}" ${cargo_build} --target-dir "${shim_target_dir}"
  COMMAND ${CMAKE_LINKER} -r -u consensus_new -u gossip_new -o "${shim_object}"
          "${shim_target_dir}/${cargo_output}/libdbaspot_shim.a"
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
dbaspot_find_crate(tokenizer "${tokenizer_dir}")

# Section groups are dissolved, or the linker would merge those that the other library has too. Collected
# sections leave their weak references behind as strong ones, which --strip-unneeded removes.
add_custom_command(OUTPUT "${TOKENIZER_LIBRARY}"
  COMMAND ${cargo_build} --target-dir "${tokenizer_target_dir}"
  COMMAND ${CMAKE_LINKER} -r --gc-sections --force-group-allocation --strip-debug
          -u tokenizer_new -u tokenizer_encode -u tokenizer_free -o "${tokenizer_object}"
          "${tokenizer_target_dir}/${cargo_output}/libdbaspot_tokenizer.a"
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=tokenizer_* --strip-unneeded
          --remove-section=.llvmbc --remove-section=.llvmcmd "${tokenizer_object}"
  COMMAND ${CMAKE_COMMAND} -E rm -f "${TOKENIZER_LIBRARY}"
  COMMAND ${CMAKE_AR} rcs "${TOKENIZER_LIBRARY}" "${tokenizer_object}"
  DEPENDS ${tokenizer_sources} WORKING_DIRECTORY "${tokenizer_dir}" VERBATIM COMMENT "Building the tokenizers")
add_custom_target(dbaspot_tokenizer_build DEPENDS "${TOKENIZER_LIBRARY}")

add_library(dbaspot_tokenizer STATIC IMPORTED GLOBAL)
set_target_properties(dbaspot_tokenizer PROPERTIES IMPORTED_LOCATION "${TOKENIZER_LIBRARY}")
add_dependencies(dbaspot_tokenizer dbaspot_tokenizer_build)
