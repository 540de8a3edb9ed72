# Measured with the compiler that services are compiled with, in trees without sanitizers: it is the same in all.
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(sdk_check ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
set(sdk_include ${PROJECT_SOURCE_DIR}/sdk/cpp/include)
add_test(NAME sdk_headers COMMAND ${sdk_check} headers clang++-19 ${sdk_include})
add_test(NAME sdk_budget COMMAND ${sdk_check} time clang++-19 ${sdk_include} $<TARGET_FILE:p2psdk>)
set_tests_properties(sdk_headers PROPERTIES LABELS check TIMEOUT 60)
# Alone: a neighbour on the same core would cost it cache.
set_tests_properties(sdk_budget PROPERTIES LABELS unit TIMEOUT 120 RUN_SERIAL ON)
