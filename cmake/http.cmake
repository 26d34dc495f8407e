# SPDX-License-Identifier: Apache-2.0
#
# What only the HTTP layer needs: llhttp, wslay, and the dashboard, which is bundled into a C file.

find_program(NODE_PROGRAM node)
find_program(NPM_PROGRAM npm)
find_library(WSLAY_LIBRARY wslay)
find_library(LLHTTP_LIBRARY llhttp)
find_path(LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp)
file(GLOB llhttp_sources /usr/share/llhttp/*.c)
if(NOT NODE_PROGRAM OR NOT NPM_PROGRAM OR NOT WSLAY_LIBRARY OR NOT LLHTTP_INCLUDE)
  message(FATAL_ERROR "Not found: node, npm, wslay or llhttp.\nRun tools/setup, which installs what the build needs.")
endif()

# Debian 12 ships llhttp as sources.
if(NOT LLHTTP_LIBRARY)
  add_library(dbaspot_llhttp STATIC ${llhttp_sources})
  target_include_directories(dbaspot_llhttp PRIVATE "${LLHTTP_INCLUDE}")
  set(LLHTTP_LIBRARY dbaspot_llhttp)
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
