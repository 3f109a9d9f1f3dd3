//! What concerns this computer and needs no cluster: whether its browser will do, its language and letters, and leaving it.

use maud::html;

use crate::guard;
use crate::handler::routes;
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply};
use crate::visit::Visit;

routes! {
    Public "/check" [] check;
    Public "/prefer" [] prefer;
    Public "/logout" [] log_out;
}

async fn check(v: &Visit) -> Answer {
    let player = v.t("此类录像须用本机的播放器查阅", "Such footage needs a player on this computer");
    let checks = [
        ("script", "JavaScript", v.t("不能登录、签署、播放和上传", "No login, signing, playing or upload")),
        ("passkeys", v.t("通行密钥", "Passkeys"), v.t("不能登录：请换用较新的浏览器", "No login: use a newer browser")),
        (
            "own-key",
            v.t("本机密钥（如 Windows Hello）", "A key in this computer"),
            v.t("请使用 USB 密钥", "Use a USB key"),
        ),
        ("h264", v.t("H.264 录像", "H.264 video"), player),
        ("h265", v.t("H.265 录像", "H.265 video"), player),
        (
            "width",
            v.t("屏幕宽 1280 以上", "A screen 1280 wide"),
            v.t("宽的表格须左右滚动", "Wide tables scroll sideways"),
        ),
    ];
    let result = |name| {
        html! { span data-check=(name) {
            span hidden { (parts::tag(Tone::Green, v.t("可用", "yes"))) }
            span { (parts::tag(Tone::Amber, v.t("不可用", "no"))) }
        } }
    };
    let table = Table::new(&[v.t("项目", "What"), v.t("结果", "Result"), v.t("不可用时", "Without it")])
        .rows(checks.map(|(name, what, without)| cells![what, result(name), without]));
    let keys = Facts::new()
        .fact("/", v.t("查找", "Find"))
        .fact("J, K", v.t("下一行、上一行；Enter 打开", "Next and previous row; Enter opens it"))
        .fact("X", v.t("选中这一行", "Choose the row"))
        .fact("?", v.t("本页", "This page"));
    let home = html! { a.btn href="/" { (v.t("回到首页", "Home")) } };
    Page::new(v.t("检查这台电脑", "Check this computer")).action(home).asset("check.js").show(html! {
        .box { (table.show("")) }
        (parts::section(v.t("快捷键", "Shortcuts"), html! {
            (keys)
            label.tick { input #shortcuts type="checkbox" checked; (v.t("在这台电脑上使用快捷键", "Use shortcuts on this computer")) }
        }))
    })
}

async fn prefer(v: &Visit) -> Answer {
    for (name, other) in [(guard::LANG, "en"), (guard::SIZE, "large")] {
        if v.has(name) {
            v.set_cookie(name, if v.get(name) == other { other } else { "" });
        }
    }
    Ok(Reply::redirect(v.get("next")))
}

/// It is public so that people can leave while the cluster does not answer.
async fn log_out(v: &Visit) -> Answer {
    if v.is_sent() {
        v.end_login().await;
    }
    Ok(Reply::redirect("/"))
}
