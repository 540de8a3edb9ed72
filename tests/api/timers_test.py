"""Timers and state of services across reloads: in Python, in C++ inside the node, and in isolated C++."""

from probe import small
from testbed.files import find
from testbed.local import node as harness
from testbed.local.hosts import python_service
from testbed.local.node import NodeCase
from testbed.wire import until

# Each run takes its number from a call to its own service and appends it to a file, from which the next version counts on.
PYTHON = """
    async def initialize(self):
        self.file = self.data_dir / "numbers"
        self.last = len(self.file.read_text().split()) if self.file.exists() else 0
        await asyncio.sleep(0.2)
        assert not (self.data_dir / "fail").exists()
        self.every(0.001, self.write)

    async def write(self):
        await asyncio.sleep(0.05)
        number = await self.proxy[self.service_name].next()
        with self.file.open("a") as file:
            print(number, file=file)

    @method()
    async def next(self) -> int:
        self.last += 1
        return self.last
"""
FAILING = """
    async def initialize(self):
        self.every(3600, lambda: self.scan("timer"))
        self.spawn(self.scan("task"))

    async def scan(self, who):
        raise ValueError(f"no disk for the {who}")
"""
CPP = """
  Task<> initialize() override {
    std::ifstream file(data_dir() + "/numbers");
    for (int number = 0; file >> number;) ++last_;
    co_await sleep(200_ms);
    if (std::ifstream(data_dir() + "/fail")) throw Error(Errc::unavailable, "no database");
    every("write", 1_ms, &Run::write);
  }
  Task<> write() {
    co_await sleep(50_ms);
    const Value number = co_await proxy[service_name]["next"]();
    std::ofstream(data_dir() + "/numbers", std::ios::app) << number.as_int() << ' ';
  }
  SERVICE_METHOD(next, ());
  int next() { return ++last_; }
  SERVICE_METHOD(count, (), public = true);
  int count() { return ++count_; }
  Value hand_over() override { return count_; }
  void take_over(Value state) override { count_ = state.as_int(); }
  int last_ = 0, count_ = 0;"""
SOURCE = small("here", members=CPP).replace("using namespace", "#include <fstream>\nusing namespace", 1)


class Timers(NodeCase):
    services = {
        "script": python_service(PYTHON),
        "failing": python_service(FAILING),
        "inner": SOURCE,
        "outer": {"main.cpp": SOURCE, "service.toml": 'isolation = "process"\n'},
    }

    def reload(self, name):
        return self.node.post(f"/admin/services/{name}/reload").status

    def test_no_number_is_written_twice_and_timers_resume_after_a_failed_reload(self):
        for name in "script", "inner", "outer":
            with self.subTest(name):
                self.check_numbers(name)
        self.assertNotIn("have not finished", self.node.log())

    def check_numbers(self, name):
        file = until(lambda: next(find(self.node.folders.state, f"data/{name}/numbers"), None), self.node.log)

        def wait_for_more():
            size = file.stat().st_size
            until(lambda: file.stat().st_size > size + 4, self.node.log)

        self.assertEqual(self.reload(name), 200)
        wait_for_more()
        file.with_name("fail").touch()
        self.assertEqual(self.reload(name), 503)
        file.with_name("fail").unlink()
        wait_for_more()
        numbers = [int(word) for word in file.read_text().split()]
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))

    def test_tracebacks_of_timers_and_tasks_are_logged_line_by_line(self):
        for who in "timer", "task":
            self.node.wait_log(f"| ValueError: no disk for the {who}\n")
        self.assertEqual(self.node.log().count(", in scan\n"), 2)

    def test_a_state_is_handed_over_without_any_setting(self):
        for name in "inner", "outer":
            with self.subTest(name):
                before = self.node.wait_call(f"{name}/count")
                self.assertEqual(self.reload(name), 200)
                self.assertEqual(self.node.call(f"{name}/count"), before + 1)


if __name__ == "__main__":
    harness.main()
