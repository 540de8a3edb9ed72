#include "hosting/processes/pip_error.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(PipError, a_missing_package_is_named_with_the_versions_that_exist) {
  EXPECT_EQ(
      pip_error(
          "Looking in links: wheels\n"
          "ERROR: Could not find a version that satisfies the requirement a==3 (from versions: 1.0, 2.0)\n"
          "ERROR: No matching distribution found for a==3\n\n[notice] A new release of pip is available\n"),
      "Could not find a version that satisfies the requirement a==3 (from versions: 1.0, 2.0); "
      "No matching distribution found for a==3");
}

TEST(PipError, a_conflict_names_the_packages) {
  EXPECT_EQ(
      pip_error(
          "ERROR: Cannot install a and b==1 because these package versions have conflicting dependencies.\n"
          "\nThe conflict is caused by:\n    The user requested b==1\n    a 1.0 depends on b==2\n"
          "\nTo fix this you could try to:\n1. loosen the range of package versions\n"
          "\nERROR: ResolutionImpossible: for help visit https://pip.pypa.io/\n"),
      "Cannot install a and b==1 because these package versions have conflicting dependencies.; "
      "The user requested b==1; a 1.0 depends on b==2");
}

TEST(PipError, a_failed_build_has_the_last_line_of_the_build) {
  EXPECT_EQ(
      pip_error(
          "  error: subprocess-exited-with-error\n  \n  × setup.py did not run\n  ╰─> [2 lines of output]\n"
          "      Traceback (most recent call last):\n      ModuleNotFoundError: No module named 'numpy'\n"
          "      [end of output]\n  \n  note: This error originates from a subprocess\n"
          "error: metadata-generation-failed\n"),
      "ModuleNotFoundError: No module named 'numpy'");
}

TEST(PipError, an_error_of_a_pip_that_pip_runs_stands_there_once) {
  EXPECT_EQ(
      pip_error("  ╰─> [2 lines of output]\n      ERROR: No matching distribution found for setuptools\n"
                "      [end of output]\n"),
      "No matching distribution found for setuptools");
}

TEST(PipError, an_index_that_cannot_be_reached_is_told_from_a_missing_package) {
  const std::string end = "\nERROR: No matching distribution found for a\n";
  EXPECT_EQ(pip_error("WARNING: Retrying after NewConnectionError('...')" + end),
            "No matching distribution found for a (the package index cannot be reached)");
  EXPECT_EQ(pip_error("WARNING: Retrying after ProxyError('... NewConnectionError')" + end),
            "No matching distribution found for a (the proxy cannot be reached)");
}

TEST(PipError, without_an_error_the_last_lines_are_given) {
  EXPECT_EQ(pip_error("one\ntwo\n\nnote: see above\n"), "one; two");
  EXPECT_EQ(pip_error(""), "");
}

}  // namespace
}  // namespace p2p
