# The limits of services under a kernel with cgroup controllers: part `limits` of ./run test --all. Needs root, else skipped.
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_library(p2p_padded_registers MODULE padded_registers.cpp)
set_target_properties(p2p_padded_registers PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_link_options(p2p_padded_registers PRIVATE LINKER:-z,now)
if(NOT P2P_RELEASE)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_test(NAME limits.kernel COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/kernel_test.py)
set_tests_properties(limits.kernel PROPERTIES LABELS limits TIMEOUT 1800 ENVIRONMENT "P2P_TREE=${PROJECT_BINARY_DIR}"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
