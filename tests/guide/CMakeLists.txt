# Each page of the manual and each README is a test, which runs the page's commands against nodes of its own.
# docs/guide/install.md is guide.install, docs/reference/metrics.md is guide.reference.metrics.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(seconds 300)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")   # the node is slower, and so is what it compiles
  set(seconds 1200)
endif()
add_test(NAME guide.self COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/run_guide_test.py)
add_test(NAME guide.readmes COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/readmes_test.py)
set_tests_properties(guide.self guide.readmes PROPERTIES LABELS check TIMEOUT 60)
file(GLOB readmes CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/README*.md)
file(GLOB_RECURSE pages CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/docs/*.md)
# These have nothing to run.
list(FILTER pages EXCLUDE REGEX "^docs/(adr/|protocol/)")
list(FILTER pages EXCLUDE REGEX "^docs/(README|start|services|machines|operating|reference|internals|glossary|extending)\\.md$")
foreach(guide ${pages} ${readmes})
  string(REGEX REPLACE "^docs/(guide/)?|\\.md$" "" name ${guide})
  string(REPLACE "/" "." name ${name})
  add_test(NAME guide.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/run_guide.py
           ${guide} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(guide.${name} PROPERTIES LABELS guide TIMEOUT ${seconds} SKIP_RETURN_CODE 77
    ENVIRONMENT "P2P_ADMIN=${PROJECT_BINARY_DIR}/p2p_admin")
endforeach()
