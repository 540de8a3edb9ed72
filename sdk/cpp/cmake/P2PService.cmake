# p2p_add_service(<name> SOURCES...)
#
# Builds a service in C++ as <build>/services/<name>/<name>.so. A node loads it from there:
#
#   p2p_admin coordinator --services-dir build/services
#
# A node also compiles sources itself; this is for services that need a build of their own, and for editors, which learn
# from it where the headers are. <name> is the name of the service's folder.
function(p2p_add_service name)
  add_library(${name} MODULE ${ARGN})
  target_link_libraries(${name} PRIVATE p2p::sdk)
  target_compile_options(${name} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,Clang>:-fdeclspec>)   # for Context::caller
  # Of a service, others see its entry alone.
  target_link_options(${name} PRIVATE "LINKER:--version-script=${CMAKE_CURRENT_FUNCTION_LIST_DIR}/service.map")
  # The node has the SDK's library loaded already, so the service needs no path to it.
  set_target_properties(${name} PROPERTIES PREFIX "" CXX_VISIBILITY_PRESET hidden SKIP_BUILD_RPATH TRUE
    LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/services/${name})
endfunction()

# p2p_add_service_test(<name> SOURCES...)
#
# Builds the program <name> from a test that uses <p2p/testing.hpp> and the sources of its service. After enable_testing(),
# ctest runs it in the current source folder, where it finds service.toml.
function(p2p_add_service_test name)
  if(NOT TARGET p2p::testing)   # with FetchContent
    add_subdirectory(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/../testing ${CMAKE_BINARY_DIR}/p2p_testing)
  endif()
  add_executable(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE p2p::testing)
  target_compile_options(${name} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,Clang>:-fdeclspec>)   # for Context::caller
  add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
endfunction()
