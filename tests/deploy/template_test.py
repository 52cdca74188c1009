"""template_test.py FOLDER: what coracle_add_deployment() has made for apps/template.

tests/consumer/run builds the folder. systemd_test.py and schemas_test.py do the slower checks.
"""

import pathlib
import re
import ssl
import sys
import unittest
import urllib.request

import yaml

import pods


def read(name):
    return (FOLDER / name).read_text("utf-8")


class TemplateTest(unittest.TestCase):
    def test_pods_answer_at_the_port_that_clients_are_given(self):
        cluster = pods.Pods(str(FOLDER / "bin/counter"), str(FOLDER / "kubernetes"))
        self.addCleanup(cluster.close)
        for number in range(3):
            cluster.start(number)
        cluster.await_ready(0, 1, 2)
        service = next(each for each in yaml.safe_load_all(read("kubernetes/counter.yaml"))
                       if each["metadata"]["name"] == "counter-client")
        api = next(each["port"] for each in service["spec"]["ports"] if each["name"] == "api")
        tls = ssl.create_default_context(cafile=f"{cluster.secret}/ca.crt")
        tls.check_hostname = False

        def ask(number, port, route, body=None):
            url = f"https://{cluster.host(number)}:{port}/{route}"
            with urllib.request.urlopen(url, body, pods.PATIENCE_SECONDS, context=tls) as reply:
                return reply.read().decode().strip()

        self.assertRaises(OSError, ask, 0, api, "get")
        tls.load_cert_chain(f"{cluster.secret}/tls.crt", f"{cluster.secret}/tls.key")
        self.assertEqual(ask(0, api, "add", b'{"amount": 5}'), "5")
        self.assertEqual([ask(number, api, "get") for number in range(3)], ["5"] * 3)
        self.assertIn('http_request_seconds_count{route="POST /add"} 1', ask(0, 7180, "metrics"))
        self.assertEqual(cluster.stop(0), 0)

    def test_image_has_what_pods_run(self):
        if not (FOLDER / "Dockerfile").exists():
            self.assertNotRegex(read("/etc/os-release"), "(?m)^ID=(debian|ubuntu)$")
            self.skipTest("needs Debian or Ubuntu")
        lines = [line.split() for line in read("Dockerfile").replace("\\\n", "").splitlines()]
        copied = {words[-1]: words[1:-1] for words in lines if words[:1] == ["COPY"]}
        programs = ["bin/counter", "kubernetes/start-server", "kubernetes/await-others"]
        self.assertEqual(copied, {"/usr/share/counter/libraries": ["libraries"],
                                  "/usr/local/bin/": programs})
        for program in programs:
            self.assertEqual((FOLDER / program).stat().st_mode & 0o777, 0o755, program)
        self.assertIn("libuv1", read("libraries"))

    def test_unit_starts_the_service_with_its_api(self):
        unit = read("systemd/counter@.service")
        self.assertIn("\nExecStart=/usr/local/bin/counter serve ", unit)
        self.assertIn("\nEnvironmentFile=/etc/counter/counter.env\n", unit)
        self.assertRegex(read("systemd/counter.env"), "\nCORACLE_OPTIONS=.* --api 0.0.0.0:8101\n")

    def test_shared_alerts_select_the_job(self):
        config = yaml.safe_load(read("monitoring/prometheus.yaml"))
        self.assertEqual(config["scrape_configs"][0]["tls_config"]["server_name"], "member.coracle")
        [jobs] = set(re.findall('job=~"(.*?)"', read("monitoring/" + config["rule_files"][0])))
        self.assertRegex(config["scrape_configs"][0]["job_name"], f"^{jobs}$")
        dashboard = FOLDER / "monitoring/dashboard.json"
        self.assertTrue(dashboard.is_symlink() and dashboard.exists())

    def test_kustomization_names_the_manifest(self):
        project = FOLDER.parents[2]
        [manifest] = yaml.safe_load(read(project / "kustomization.yaml"))["resources"]
        self.assertIn("image: counter:", read(project / manifest))


if __name__ == "__main__":
    FOLDER = pathlib.Path(sys.argv.pop(1)).absolute()
    unittest.main()
