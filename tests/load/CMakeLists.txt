# A cluster under mixed load while services reload and nodes join and leave: no call may fail, no node may grow. The long one
# takes an hour. Not under sanitizers, which keep freed memory back.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_test(NAME load.mixed COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/mixed_load_test.py --seconds 20)
set_tests_properties(load.mixed PROPERTIES LABELS cluster TIMEOUT 600
  ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin")
p2p_long_test(load.mixed.long 5400 ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/mixed_load_test.py --seconds 3600)
