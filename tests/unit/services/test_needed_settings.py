"""What the cloud needs stays in own settings, or a problem names it."""

import json
import subprocess
import sys
import types

import pytest
from oslo_config import cfg

from quorate import node
from quorate.cluster.findings import Severity
from quorate.cluster.loading import load
from quorate.converge import compute_nodes, plan
from quorate.credentials.keyring import KeyRing
from quorate.design import work_out
from quorate.services.blocks.own_settings import WithOwnSettings
from quorate.steps.host.own_settings import VerifySettings
from quorate.steps.step import Phase

from .test_own_settings import option, written

SERVICES = {
    "keystone": "identity",
    "glance-api": "image",
    "nova": "compute",
    "neutron": "network",
    "cinder": "block-storage",
    "octavia": "load-balancer",
    "barbican": "key-manager",
}


def cloud(service="database", settings=None):
    services = {name: {} for name in ("database", "messaging", "placement", "dashboard", *SERVICES.values())}
    services["network"] = {"provider_networks": {"public": {"nic": "ext0"}}}
    services[service]["settings"] = settings or {}
    head = "cluster: c\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: [cmp1]\nceph: {monitors: [10.20.0.201]}\n"
    return load(f"{head}services: {json.dumps(services)}\n".encode(), "c.yaml")


def with_option(name, value):
    if "." not in name:
        return cloud("database", {name: value})
    file, section, key = name.split(".")
    return cloud(SERVICES[file], {f"{file}.conf": {section: {key: value}}})


def verified(whole):
    return [file for file in work_out(whole).hosts["ctl1"].files if isinstance(file, WithOwnSettings)]


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [
        ("neutron.DEFAULT.service_plugins", ["qos"], "qos ovn-router trunk port_forwarding"),
        ("neutron.DEFAULT.service-plugins", "router, log", "log ovn-router qos trunk port_forwarding"),
        ("neutron.ML2.extension_drivers", ["dns"], "dns port_security qos"),
        ("neutron.ml2.mechanism_drivers", [], "ovn"),
        ("neutron.ml2_type_flat.flat_networks", "*", "*"),
        ("neutron.ml2_type_vlan.network_vlan_ranges", ["public:5:9"], "public:5:9"),
        ("neutron.ml2_type_vlan.network_vlan_ranges", ["other:5:9"], "other:5:9 public"),
        ("cinder.DEFAULT.enabled_backends", "san", "san main"),
        ("octavia.api_settings.enabled_provider_drivers", "amphora:A", "amphora:A ovn:OVN"),
        ("keystone.auth.methods", ["totp"], "external password token oauth1 mapped application_credential totp"),
        ("keystone.auth.methods", ["token", "password"], "token password"),
        ("glance-api.image_import_opts.image_import_plugins", ["no_op"], "no_op image_conversion"),
        ("glance-api.image_import_opts.image_import_plugins", "[image_conversion]", "image_conversion"),
        ("glance-api.import_filtering_opts.allowed_ports", [80, 443], "80 443"),
    ],
)
def test_the_service_reads_a_whole_list(name, value, expected, tmp_path):
    whole, (project, section, key) = with_option(name, value), name.split(".")
    assert all(each.code == "ignored-setting" for each in work_out(whole).problems)
    (file,) = verified(whole)
    definition = cfg.ListOpt(key, bounds=project == "glance-api")
    for text in (written(whole, file.path), file.request["text"]):
        assert option(text, tmp_path, section, definition) == expected.split()


@pytest.mark.parametrize(
    ("name", "value", "code", "severity"),
    [
        ("neutron.ml2.tenant_network_types", ["vxlan"], "missing-setting", Severity.ERROR),
        ("octavia.api_settings.default_provider_driver", "amphora", "missing-setting", Severity.ERROR),
        ("keystone.security_compliance.password_regex", "(", "bad-setting", Severity.ERROR),
        ("keystone.security_compliance.password_regex", "^(?=.*[!#]).{8,}$", "risky-setting", Severity.WARNING),
        ("neutron.DEFAULT.service_plugins", ["router"], "ignored-setting", Severity.WARNING),
        ("neutron.DEFAULT.notify_nova_on_port_status_changes", False, "risky-setting", Severity.WARNING),
        ("nova.DEFAULT.report_interval", 120, "risky-setting", Severity.WARNING),
        ("barbican.crypto.enabled_crypto_plugins", ["p11_crypto"], "risky-setting", Severity.WARNING),
        ("default_password_lifetime", 90, "ignored-setting", Severity.WARNING),
        ("default_storage_engine", "MyISAM", "ignored-setting", Severity.WARNING),
    ],
)
def test_a_harmful_value_has_a_reason(name, value, code, severity):
    (problem,) = work_out(with_option(name, value)).problems
    assert (problem.code, problem.severity, bool(problem.means)) == (code, severity, True)


def test_a_renamed_option_keeps_its_rules():
    def of(release, name, value):
        return with_option(name, value).model_copy(update={"openstack": release})

    def errors(*case):
        return [each.code for each in work_out(of(*case)).problems if each.severity is Severity.ERROR]

    timeout, types_ = "keystone.cache.socket_timeout", "neutron.ml2.project_network_types"
    assert errors("2026.1", timeout, 30) == errors("2025.1", "keystone.cache.memcache_socket_timeout", 30) != []
    assert not errors("2025.1", timeout, 30)
    assert errors("2026.1", types_, ["vxlan"]) == ["missing-setting"]
    assert "project_network_types = vlan,geneve" in verified(of("2026.1", types_, ["vlan"]))[0].request["text"]


def test_an_entry_with_its_dependency_is_accepted():
    own = {"ml2": {"tenant_network_types": "vxlan", "type_drivers": ["vxlan"]}}
    assert not work_out(cloud("network", {"neutron.conf": own})).problems


def test_without_own_settings_nothing_is_verified():
    assert not verified(cloud())


def test_each_host_verifies_before_it_gets_files():
    def secret(name):
        return KeyRing.new().render() if name.startswith("keys-") else b"a" * 32

    design = work_out(with_option("nova.DEFAULT.debug", True))
    steps = (*plan.steps(design, secret), *compute_nodes.steps(design.compute_hosts["cmp1"], secret))
    assert [each.host for each in steps if isinstance(each, VerifySettings)] == ["ctl1", "ctl2", "ctl3", "cmp1"]
    assert [*Phase].index(Phase.PACKAGES) < [*Phase].index(VerifySettings.phase) < [*Phase].index(Phase.PASSWORDS)


def test_the_dashboard_keeps_its_monitors_and_middleware(monkeypatch):
    usual = types.SimpleNamespace(HORIZON_CONFIG={"a": 1}, MIDDLEWARE=("usual",))
    monkeypatch.setitem(sys.modules, "openstack_dashboard.settings", usual)
    whole = cloud("dashboard", {"ALLOWED_HOSTS": ["example.org"], "MIDDLEWARE": ["own"], "HORIZON_CONFIG": {"b": 2}})
    exec(written(whole, verified(whole)[0].path).replace('a$b "c"', ""), found := {})
    assert found["ALLOWED_HOSTS"] == ["example.org", "127.0.0.1", str(whole.front.ip)]
    assert (found["MIDDLEWARE"], found["HORIZON_CONFIG"]) == (
        ["usual", "own", "quorate_uploads.middleware"],
        {"a": 1, "b": 2, "disable_password_reveal": True},
    )


def test_a_host_refuses_only_wrong_values_that_are_new(tmp_path):
    """With the options of the real oslo.log."""
    own = {"debug": "maybe", "rate_limit_burst": "many", "rate_limit_interval": {"secret": "a"}, "log_fille": "a"}
    (file,) = verified(cloud("compute", {"nova.conf": {"DEFAULT": own}}))
    (present := tmp_path / "nova.conf").write_text("[DEFAULT]\nrate_limit_burst = many\n")
    request = json.dumps({**file.request, "path": str(present), "units": []}).encode()
    answer = json.loads(subprocess.check_output([sys.executable, "-c", node.program(file.tested_by)], input=request))
    (error,), (in_use, unknown) = answer["errors"], answer["warnings"]
    assert "debug: not a valid boolean" in error
    assert "rate_limit_burst: not a valid integer" in in_use
    assert "did you mean `log_file`" in unknown
