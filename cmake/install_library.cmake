# SPDX-License-Identifier: Apache-2.0
#
# What a program that embeds dbaspot needs: headers, libraries, and how pkg-config and CMake find them. The files hold
# no absolute path, so the prefix may be moved. `cmake --install BUILD --component embedded` installs this alone.

# The archive has the engine and libpg_query; these are the libraries that it leaves to the program.
set(libraries stemmer)
foreach(prefix ${DBASPOT_ENGINE_LIBRARIES})
  list(APPEND libraries ${${prefix}_LIBRARIES})
endforeach()
list(REMOVE_DUPLICATES libraries)
list(TRANSFORM libraries PREPEND "-l")
list(JOIN libraries " " DBASPOT_STATIC_LIBS)
string(APPEND DBASPOT_STATIC_LIBS " -lstdc++ -lm -ldl -pthread")

set(pc_dir "${CMAKE_INSTALL_LIBDIR}/pkgconfig")
set(package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/dbaspot")
file(RELATIVE_PATH DBASPOT_PC_PREFIX "/prefix/${pc_dir}" "/prefix")
file(RELATIVE_PATH DBASPOT_CMAKE_PREFIX "/prefix/${package_dir}" "/prefix")

string(REGEX REPLACE "/$" "" DBASPOT_PC_PREFIX "${DBASPOT_PC_PREFIX}")
string(REGEX REPLACE "/$" "" DBASPOT_CMAKE_PREFIX "${DBASPOT_CMAKE_PREFIX}")

include(CMakePackageConfigHelpers)
configure_file(cmake/dbaspot.pc.in dbaspot.pc @ONLY)
configure_file(cmake/dbaspotConfig.cmake.in dbaspotConfig.cmake @ONLY)
write_basic_package_version_file(dbaspotConfigVersion.cmake COMPATIBILITY SameMinorVersion)

install(TARGETS dbaspot_shared LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT embedded)
install(FILES include/dbaspot.h include/dbaspot_arrow.h include/dbaspot_plugin.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT embedded)
install(FILES "${CMAKE_BINARY_DIR}/dbaspot.pc" DESTINATION ${pc_dir} COMPONENT embedded)
install(FILES "${CMAKE_BINARY_DIR}/dbaspotConfig.cmake" "${CMAKE_BINARY_DIR}/dbaspotConfigVersion.cmake"
  DESTINATION ${package_dir} COMPONENT embedded)
