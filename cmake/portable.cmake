# SPDX-License-Identifier: Apache-2.0
#
# The toolchain of the presets portable-ARCH, which build for glibc 2.28 with what tools/fetch-portable has assembled.
# DBASPOT_PORTABLE is the target's architecture.

get_filename_component(portable "${CMAKE_CURRENT_LIST_DIR}/../build/portable" ABSOLUTE)
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES DBASPOT_PORTABLE)
set(DBASPOT_PORTABLE_PREFIX "${portable}/${DBASPOT_PORTABLE}")

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR ${DBASPOT_PORTABLE})
set(CMAKE_C_COMPILER "${portable}/tools/bin/${DBASPOT_PORTABLE}-conda-linux-gnu-gcc")
set(CMAKE_CXX_COMPILER "${portable}/tools/bin/${DBASPOT_PORTABLE}-conda-linux-gnu-g++")
set(CARGO_PROGRAM "${portable}/tools/bin/cargo")
set(DBASPOT_CARGO_DIR "${portable}/cargo" CACHE PATH "where cargo builds the shims")

set(CMAKE_FIND_ROOT_PATH "${DBASPOT_PORTABLE_PREFIX}")
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(ENV{PKG_CONFIG_LIBDIR} "${DBASPOT_PORTABLE_PREFIX}/lib/pkgconfig")
set(ENV{PKG_CONFIG_PATH} "")
set(CMAKE_INSTALL_LIBDIR lib CACHE PATH "")

set(CMAKE_EXE_LINKER_FLAGS_INIT "-L${DBASPOT_PORTABLE_PREFIX}/lib -Wl,-rpath-link,${DBASPOT_PORTABLE_PREFIX}/lib")
set(CMAKE_SHARED_LINKER_FLAGS_INIT "${CMAKE_EXE_LINKER_FLAGS_INIT} -Wl,--no-undefined")
