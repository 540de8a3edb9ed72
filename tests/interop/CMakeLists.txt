# A cluster of our nodes and Debian's serf agents, which ./run installs; without them the test is skipped. interop.serf.long
# (`ctest -C long` alone) has 10 of each and stops them for longer. Not under sanitizers, which slow ours alone.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_test(NAME interop.serf COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/interop_test.py)
set_tests_properties(interop.serf PROPERTIES LABELS "cluster;rare" TIMEOUT 600
  ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
p2p_long_test(interop.serf.long 1800 ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/interop_test.py --long)
