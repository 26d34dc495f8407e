# SPDX-License-Identifier: Apache-2.0
#
# What only the HTTP layer needs: llhttp, wslay, and the dashboard, which is bundled into a C file.

find_program(NODE_PROGRAM node)
find_program(NPM_PROGRAM npm)
find_library(WSLAY_LIBRARY wslay)
if(NOT NODE_PROGRAM OR NOT NPM_PROGRAM OR NOT WSLAY_LIBRARY)
  message(FATAL_ERROR "Not found: node, npm or wslay.\nRun tools/setup, which installs what the build needs.")
endif()

# Before 9.2.1, llhttp accepts requests that a proxy may read differently (CVE-2023-30589, CVE-2024-27982).
if(PKG_CONFIG_FOUND)
  pkg_check_modules(SYSTEM_LLHTTP QUIET IMPORTED_TARGET GLOBAL libllhttp>=9.2.1)
endif()
if(SYSTEM_LLHTTP_FOUND)
  set(LLHTTP_LIBRARY PkgConfig::SYSTEM_LLHTTP)
  set(LLHTTP_INCLUDE ${SYSTEM_LLHTTP_INCLUDE_DIRS})
else()
  execute_process(COMMAND "${CMAKE_SOURCE_DIR}/tools/fetch-llhttp" COMMAND_ERROR_IS_FATAL ANY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tools/fetch-llhttp)
  set(LLHTTP_LIBRARY dbaspot_llhttp)
  set(LLHTTP_INCLUDE "${CMAKE_SOURCE_DIR}/build/llhttp/include")
  file(GLOB llhttp_sources build/llhttp/src/*.c)
  add_library(dbaspot_llhttp STATIC ${llhttp_sources})
  target_include_directories(dbaspot_llhttp PRIVATE "${LLHTTP_INCLUDE}")
endif()
set_property(SOURCE src/http/request.c APPEND PROPERTY INCLUDE_DIRECTORIES "${LLHTTP_INCLUDE}")

set(assets "${CMAKE_BINARY_DIR}/http_assets.c")
file(GLOB_RECURSE web_sources CONFIGURE_DEPENDS dashboard/* drivers/js/src/*)
add_custom_command(OUTPUT "${assets}"
  COMMAND tools/npm-install
  COMMAND "${NODE_PROGRAM}" dashboard/build.mjs "${assets}" ${PROJECT_VERSION}
  DEPENDS ${web_sources} package-lock.json src/http/openapi.yaml
  WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}" VERBATIM COMMENT "Bundling the dashboard")
add_library(dbaspot_assets STATIC "${assets}")
target_include_directories(dbaspot_assets PRIVATE src)

target_link_libraries(dbaspot_program_deps INTERFACE dbaspot_assets ${LLHTTP_LIBRARY} ${WSLAY_LIBRARY})
