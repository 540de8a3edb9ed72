# The feature that docs/extending.md shows, in a real node.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_executable(p2p_notes_node main.cpp notes_feature.cpp)
target_link_libraries(p2p_notes_node PRIVATE p2p_node p2p_system GTest::gmock)
p2p_unoptimized_test(p2p_notes_node)
add_test(NAME api.example_feature COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/notes_test.py)
set_tests_properties(api.example_feature PROPERTIES LABELS api TIMEOUT 300
  ENVIRONMENT "P2P_ADMIN=$<TARGET_FILE:p2p_notes_node>")
