# SPDX-License-Identifier: Apache-2.0
#
# What a server needs to run as a service: the unit, its user, a sample configuration. The unit names
# the installed program, so it is made when the prefix is known: at the installation.
install(CODE "
  set(DBASPOT_BIN_DIR \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}\")
  set(DBASPOT_DOC_DIR \"\${CMAKE_INSTALL_PREFIX}/${DBASPOT_DOC_DIR}\")
  configure_file(\"${CMAKE_SOURCE_DIR}/packaging/dbaspot.service.in\" \"${CMAKE_BINARY_DIR}/dbaspot.service\" @ONLY)")
install(FILES "${CMAKE_BINARY_DIR}/dbaspot.service" DESTINATION lib/systemd/system)
install(FILES packaging/dbaspot.sysusers DESTINATION lib/sysusers.d RENAME dbaspot.conf)
install(FILES packaging/dbaspot.conf DESTINATION ${CMAKE_INSTALL_DATADIR}/dbaspot)
install(DIRECTORY packaging/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/dbaspot)
