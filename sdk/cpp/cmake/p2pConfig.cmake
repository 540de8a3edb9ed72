# find_package(p2p): the targets p2p::sdk and p2p::testing, and the functions of P2PService.cmake. It works under any prefix.
get_filename_component(p2p_prefix ${CMAKE_CURRENT_LIST_DIR}/../../.. ABSOLUTE)
set(p2p_library ${p2p_prefix}/lib/p2p_admin/libp2psdk.so)
if(NOT EXISTS ${p2p_library})
  set(p2p_FOUND FALSE)
  set(p2p_NOT_FOUND_MESSAGE "${p2p_library} is missing: install the package p2p-admin too")
  return()
endif()
if(NOT TARGET p2p::sdk)
  add_library(p2p::sdk SHARED IMPORTED)
  set_target_properties(p2p::sdk PROPERTIES IMPORTED_LOCATION ${p2p_library} IMPORTED_SONAME libp2psdk.so
    INTERFACE_INCLUDE_DIRECTORIES ${p2p_prefix}/include/p2p_admin INTERFACE_COMPILE_FEATURES cxx_std_23)
  add_library(p2p::testing SHARED IMPORTED)
  set_target_properties(p2p::testing PROPERTIES IMPORTED_LOCATION ${p2p_prefix}/lib/p2p_admin/libp2ptesting.so
    IMPORTED_SONAME libp2ptesting.so INTERFACE_LINK_LIBRARIES p2p::sdk)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/P2PService.cmake)
