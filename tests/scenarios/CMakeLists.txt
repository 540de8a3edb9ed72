# p2p_scenarios plays the texts of this folder in a simulated network: one for each rule of the protocol (w6 to w10 are
# sections of docs/protocol/gossip.md) and for each state of a node that gossip decides (s7). stage.hpp explains the
# language. A bug that was fixed adds a text.
if(NOT BUILD_TESTING)
  return()
endif()
add_executable(p2p_scenarios main.cpp line.cpp stage.cpp expectation.cpp)
target_link_libraries(p2p_scenarios PRIVATE p2p_testing)
target_include_directories(p2p_scenarios PRIVATE ${PROJECT_SOURCE_DIR})
file(GLOB scenarios CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.txt)
list(REMOVE_ITEM scenarios ${CMAKE_CURRENT_SOURCE_DIR}/CMakeLists.txt)
add_test(NAME scenarios COMMAND p2p_scenarios --seeds 5 ${scenarios})
set_tests_properties(scenarios PROPERTIES LABELS simulation TIMEOUT 300)
